import { setMaxListeners } from 'node:events'
import { mkdirSync } from 'node:fs'
import type { Client } from '@etcd-ts/client'
import { type ClusterMember, FaultInjector, type Scope, SeededRandom, freeAfter } from '@etcd-ts/testkit'
import { Agreement } from '../common/agreement.ts'
import { limitedServer } from '../common/memory-cgroup.ts'
import { SMALL_MEMBER_BYTES, createArchive, useArchive, watchArchive } from './archive.ts'
import { Backup } from './backup.ts'
import { coldReadSecondsOf, connect, startSecureCluster } from './cluster.ts'
import { JUDGED_MINUTES_MIN, describeTrend, trendsOf } from './curves.ts'
import { Faults } from './faults.ts'
import { Hashes } from './hashes.ts'
import { History } from './history.ts'
import { holdLeases } from './leases.ts'
import { LockWitness, contend } from './locks.ts'
import { createObjects, useObjects } from './objects.ts'
import { Requests } from './requests.ts'
import { type Run, pause, readAllKeys, times, within } from './run.ts'
import { Sampler } from './sampler.ts'
import { inform, recordHistory, visit } from './watchers.ts'

export interface SoakOptions {
  readonly minutes: number
  readonly seed: number
  /** Receives the samples, the picture and the logs. */
  readonly directory: string
  /** A memory cgroup in which this user may create others. With it, the first member has less memory than its database. */
  readonly cgroup?: string | undefined
  readonly print: (line: string) => void
}

const SAMPLE_MS_MAX = 10_000
const DOCTOR_INTERVAL_MS = 10_000
/** Hashing the archive takes seconds. Most samples must be without that, for their medians to repeat. */
const HASH_INTERVAL_MS = { plain: 20_000, withArchive: 60_000 }

/**
 * Runs the load, without faults in the first half and with them in the second.
 * @throws as soon as a check fails, or at the end if a curve is not flat
 */
export async function soak(scope: Scope, options: SoakOptions): Promise<void> {
  const { minutes, seed, directory, cgroup, print } = options
  const hasArchive = cgroup !== undefined
  mkdirSync(directory, { recursive: true })
  const disks = new FaultInjector(scope)
  const first = hasArchive ? limitedServer(scope, cgroup, SMALL_MEMBER_BYTES) : undefined
  const cluster = await startSecureCluster(scope, disks, directory, first)
  const backup = new Backup(scope, cluster)
  const stopClients = new AbortController()
  const stopObjects = new AbortController()
  setMaxListeners(Infinity, stopClients.signal, stopObjects.signal)
  freeAfter(scope, () => [stopClients, stopObjects].forEach((each) => each.abort()))
  const open = new Set<Client>()
  freeAfter(scope, () => open.forEach((client) => client.close()))
  const run: Run = {
    connect() {
      const client = connect(cluster)
      open.add(client)
      return client
    },
    disconnect(client) {
      open.delete(client)
      client.close()
    },
    history: new History(),
    requests: new Requests(),
    random: new SeededRandom(seed),
    stop: stopClients.signal,
  }

  const recording = recordHistory(run.history, run.connect())
  await Promise.race([recording, createObjects(run, run.connect())])
  if (hasArchive) {
    print('filling the archive')
    await Promise.race([recording, createArchive(run, run.connect())])
  }

  const durationMs = minutes * 60_000
  const faults = new Faults(cluster, disks, run, print)
  const hashes = new Hashes(cluster)
  const agreement = new Agreement(cluster)
  const lock = new LockWitness()
  const sampler = new Sampler({ cluster, backup, faults, run, minutes, directory, print })
  // The objects keep changing until the other clients have left, because a watcher leaves after its next event.
  const longerRun = { ...run, stop: stopObjects.signal }
  const objects = Promise.all([
    times(4, () => useObjects(longerRun, run.connect())),
    hasArchive && useArchive(longerRun, run.connect()),
  ])
  const clients = Promise.all([
    times(2, () => inform(run, run.connect())),
    hasArchive && watchArchive(run, run.connect()),
    times(5, () => visit(run)),
    times(2, (i) => holdLeases(run, run.connect(), `/leases/${i}/`)),
    times(3, () => contend(run, run.connect(), lock)),
    hashes.compareOften(run, HASH_INTERVAL_MS[hasArchive ? 'withArchive' : 'plain']),
    agreement.checkEvery(DOCTOR_INTERVAL_MS, run.stop),
    sampler.sampleEvery(Math.min(SAMPLE_MS_MAX, durationMs / 20)),
  ])

  const schedule = async (): Promise<void> => {
    if (!(await pause(durationMs / 2, run.stop))) return
    if (minutes >= JUDGED_MINUTES_MIN && run.requests.hasFailures)
      throw new Error(`without any fault, ${run.requests.summary()}`)
    if (hasArchive) print(await checkColdReads(cluster.members[0]!))
    await faults.injectFor(durationMs / 2)
    stopClients.abort()
    await within('the clients to finish', clients)
    stopObjects.abort()
    await within('the last writes', objects)
    const revision = await within('the final state', checkFinalState(run.history, run.connect()))
    await hashes.compareAll(revision)
    await agreement.checkAll()
    await backup.checkRestore(run.history, revision)
  }
  await Promise.race([recording, Promise.all([clients, objects, schedule()])])

  print(run.requests.summary())
  print(
    `${run.history.summary()}; ${lock.acquisitions} lock acquisitions; ${hashes.compared} hash comparisons`,
  )
  print(agreement.summary())
  print(`${faults.summary()}; the backup restores the same data`)
  const trends = trendsOf(sampler.samples, minutes)
  for (const trend of trends) print(describeTrend(trend))
  if (trends.length === 0) print('the run is too short to judge the curves')
  const failed = trends.filter(({ verdict }) => verdict === 'FAILED')
  if (failed.length > 0) throw new Error(`not flat:\n${failed.map(describeTrend).join('\n')}`)
}

/** Checks the whole store, and waits until no check is pending. @returns the store's revision */
async function checkFinalState(history: History, client: Client): Promise<number> {
  const floor = history.floor
  const { revision } = (await client.kv.range({ key: Buffer.from('/') })).header!
  const kvs = await readAllKeys((request) => client.kv.range(request), revision)
  history.listed({ prefix: '/', floor, revision, kvs })
  await history.reached(revision)
  return revision
}

/** @returns a line for the summary. @throws if the member's memory limit has had no effect */
async function checkColdReads(member: ClusterMember): Promise<string> {
  const seconds = await coldReadSecondsOf(member)
  if (!(seconds > 0)) throw new Error(`${member.name} has had no cold reads, despite its memory limit`)
  return `the reads of ${member.name} have waited for the disk for ${seconds.toFixed(1)} s`
}
