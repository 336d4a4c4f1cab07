/** Injects faults into the database of one member, stopped or running, while a supervisor restarts it when it exits. */
import { cpSync, existsSync, readFileSync, readdirSync, rmSync } from 'node:fs'
import { dirname, join } from 'node:path'
import {
  type ClusterMember,
  ClusterProcess,
  GrpcError,
  type Scope,
  SeededRandom,
  eventually,
  makeTempDir,
  ourServer,
} from '@etcd-ts/testkit'
import { SOON_MS, faultFlags } from '../common/cluster-faults.ts'
import { faultKinds, injectFault } from './file-faults.ts'
import { KnownStore } from './known-store.ts'

/** A member that exits this often after one fault is in a restart loop. */
const EXITS_MAX = 3
const COMMITS_OFTEN = '--backend-batch-interval=10ms'

/** How often each outcome occurred. The faults with a bad one are listed. */
export interface Tally {
  unharmed: number
  /** The member found the corruption, and repaired it or refused to serve it. */
  detected: number
  /** Faults after which the process ended at least once. */
  exits: number
  readonly wrongAnswers: string[]
  readonly needOperator: string[]
}

const newTally = (): Tally => ({ unharmed: 0, detected: 0, exits: 0, wrongAnswers: [], needOperator: [] })
const databaseOf = ({ server }: ClusterMember): string => join(server.dataDir, 'member', 'snap', 'db')

export async function metricOf({ server }: ClusterMember, name: string): Promise<number | undefined> {
  const text = await fetch(`${server.clientUrl}/metrics`).then(
    (response) => response.text(),
    () => '',
  )
  const line = text.split('\n').find((each) => each.startsWith(`${name} `))
  return line === undefined ? undefined : Number(line.slice(name.length))
}

/** Runs `faults` faults in the first of three members. */
export async function faultsInCluster(scope: Scope, seed: number, faults: number): Promise<Tally> {
  const random = new SeededRandom(seed)
  const cluster = await ClusterProcess.create(scope, { program: ourServer(), flags: faultFlags })
  const victim = cluster.members[0]!
  const { server } = victim
  server.flags = [...server.flags, COMMITS_OFTEN, '--scrub-interval=150ms']
  await cluster.start()
  const store = await KnownStore.create(cluster, random)
  const tally = newTally()
  const path = databaseOf(victim)
  for (let i = 0; i < faults; i++) {
    const older = readFileSync(path)
    await store.write(cluster, random, 5)
    const state = random.pick(['running', 'running', 'stopped', 'killed'])
    if (state === 'running') victim.pause()
    else await (state === 'stopped' ? victim.stop() : victim.kill())
    server.expectExit()
    const from = server.log.lines.length
    const fault = `${i}: ${injectFault(path, random.pick(faultKinds), older, random)}, ${state}`
    const spawn = (): void => {
      server.spawn()
      server.expectExit()
    }
    if (state === 'running') victim.resume()
    else spawn()
    await store.write(cluster, random, 3)

    let exits = 0
    let scrubs: number | undefined
    const outcome = await eventually(`the end of ${fault}`, SOON_MS, async () => {
      if (!server.running) {
        if (++exits === EXITS_MAX) return 'restart loop'
        spawn()
      }
      const wrong = await store.check(victim.endpoint)
      if (wrong !== undefined) return wrong
      // A scrub that has begun after the fault must pass.
      const now = await metricOf(victim, 'etcd_ts_disk_scrubs_total')
      scrubs = Math.min(scrubs ?? Infinity, now ?? Infinity)
      return now !== undefined && now >= scrubs + 2 ? 'healthy' : undefined
    }).catch((error: unknown) => `${String(error)}\n${server.log.tail()}`)
    if (exits > 0) tally.exits++
    if (outcome.startsWith('wrong')) tally.wrongAnswers.push(`${fault}: ${outcome}`)
    else if (outcome !== 'healthy') tally.needOperator.push(`${fault}: ${outcome}`)
    else if (server.log.find(/the database is corrupt/, from) === undefined) tally.unharmed++
    else tally.detected++
    if (outcome !== 'healthy') return tally
  }
  await cluster.assertEqualHashes()
  return tally
}

/** Runs `faults` faults in a single member, each on a fresh copy of the same data directory. */
export async function faultsAlone(scope: Scope, seed: number, faults: number): Promise<Tally> {
  const random = new SeededRandom(seed)
  const cluster = await ClusterProcess.start(scope, {
    size: 1,
    flags: [COMMITS_OFTEN, '--snapshot-count=50', '--max-snapshots=0'],
  })
  const member = cluster.members[0]!
  const { server } = member
  const store = await KnownStore.create(cluster, random)
  const older = readFileSync(databaseOf(member))
  await store.write(cluster, random, 30)
  await member.stop()
  const intact = makeTempDir(scope, 'intact')
  cpSync(join(server.dataDir, 'member', 'snap'), intact, { recursive: true })
  const tally = newTally()
  const start = (): Promise<unknown> => {
    const from = server.log.lines.length
    server.spawn()
    server.expectExit()
    return server.log.waitFor(server.program.readyLine, { from, timeoutMs: SOON_MS }).catch(() => undefined)
  }
  for (let i = 0; i < faults; i++) {
    const isRunning = random.chance(0.5)
    if (isRunning) await start()
    const from = server.log.lines.length
    const fault = `${i}: ${injectFault(databaseOf(member), random.pick(faultKinds), older, random)}`
    if (!isRunning) await start()
    const wrong = await store.check(member.endpoint).catch((error: unknown) => {
      if (!(error instanceof GrpcError)) throw error
    })
    if (!server.running) tally.exits++
    await member.kill()
    if (wrong !== undefined) tally.wrongAnswers.push(`${fault}: ${wrong}`)
    else if (server.log.find(/is corrupt/, from) === undefined) tally.unharmed++
    else tally.detected++
    // The WAL goes on, with nothing but elections since the copy.
    rmSync(databaseOf(member), { force: true })
    cpSync(join(intact, 'db'), databaseOf(member))
    for (const name of readdirSync(dirname(databaseOf(member))))
      if (!existsSync(join(intact, name))) rmSync(join(dirname(databaseOf(member)), name))
  }
  return tally
}
