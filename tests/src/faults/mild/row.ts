/** One run of a mild fault, under the load of all kinds of client. */
import { appendFileSync, symlinkSync } from 'node:fs'
import { cpus } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { etcdserverpb } from '@etcd-ts/api'
import { eventually } from '@etcd-ts/testkit'
import { type Member, createMembers, leaderOf, startMembers, termOf } from '../cluster.ts'
import { type RowPlan, keysOf, mountVolume } from '../row.ts'
import { succeeds, waitForOtherRuns } from '../sandbox.ts'
import type { Tally } from '../tally.ts'
import { abandonLeases } from './abandoned-leases.ts'
import { type Clients, KINDS, type Kind, MILD_LOAD, locksOf, startGo, startOurs } from './clients.ts'
import { mildFaults } from './faults.ts'
import { startRelay } from './relay.ts'

const { KVService } = etcdserverpb
const REQUEST_INTERVAL_MS = 1000
/** A member that has just started is given ten election timeouts to catch up, which would hide its reaction. */
const SETTLE_MS = 11_000
const WARM_UP_MS = 3000
const RECOVERY_MS = 8000
const PATIENCE_MS = 20_000
/** The oldest key under a lock's name holds the lock. */
const HOLDERS = KINDS.flatMap(locksOf).map((lock) => Buffer.from(`${lock}/holder`))

export interface MildPlan extends RowPlan {
  readonly isMild: true
}

export interface ClientCounts {
  readonly failedRequests: number
  readonly endedWatches: number
  readonly endedLockWaits: number
  readonly lostLeases: number
}

export interface MildResult extends Record<Kind, ClientCounts & { readonly errors: Tally }> {
  readonly elections: number
  readonly outlivedLeases: number
  /** Of the whole machine. Near 100, the counts are those of overload. */
  readonly cpuPercent: number
}

/** @returns how busy the CPUs have been since this call */
function meterCpus(): () => number {
  const idleMs = (): number => cpus().reduce((sum, { times }) => sum + times.idle, 0) / cpus().length
  const from = { idleMs: idleMs(), atMs: performance.now() }
  return () => Math.round(100 * (1 - (idleMs() - from.idleMs) / (performance.now() - from.atMs)))
}

async function startClients(
  goClient: string,
  victim: Member,
  members: readonly Member[],
  logs: string,
): Promise<Record<Kind, Clients>> {
  for (const key of HOLDERS) await victim.grpc.call(KVService.Put, { key })
  const clients = {
    // Ours come first, because they find their members by counting requests.
    ours: await startOurs(members),
    goOne: startGo('goOne', goClient, [victim], logs),
    goAll: startGo('goAll', goClient, members, logs),
  }
  await eventually('a waiter for every lock', PATIENCE_MS, async () => {
    const contenders = (await keysOf(victim)).filter((key) => key.startsWith('lock/'))
    return contenders.length === 2 * HOLDERS.length || undefined
  })
  return clients
}

async function compact({ grpc }: Member): Promise<void> {
  const { header } = await grpc.call(KVService.Range, { key: Buffer.from(MILD_LOAD.quietKey) })
  await grpc.call(KVService.Compact, { revision: BigInt(header!.revision) })
}

/** Gives every watch its event and every waiter its lock. */
async function endWaits({ grpc }: Member): Promise<true> {
  await grpc.call(KVService.Put, { key: Buffer.from(MILD_LOAD.quietKey) })
  const success = HOLDERS.map((key) => ({ request: { case: 'requestDeleteRange' as const, value: { key } } }))
  await grpc.call(KVService.Txn, { success })
  return true
}

/** Counts what has not succeeded, so that silence is a failure too. */
async function resultOf(
  kind: Kind,
  { seen }: Clients,
  requests: number,
  keys: readonly string[],
): Promise<MildResult[Kind]> {
  const counts = (): ClientCounts => ({
    failedRequests: requests - seen.countOf('served'),
    endedWatches: seen.countOf('watching') - seen.countOf('event'),
    endedLockWaits: locksOf(kind).length - seen.countOf('locked'),
    lostLeases: seen.lostLeases(keys),
  })
  await succeeds(
    eventually('every outcome', MILD_LOAD.timeoutMs, () => {
      const { failedRequests, endedWatches, endedLockWaits } = counts()
      const errors = seen.countOf('failed') + seen.countOf('ended')
      return Promise.resolve(failedRequests + endedWatches + endedLockWaits === errors || undefined)
    }),
  )
  return { ...counts(), errors: { ...seen.tallyOf('failed'), ...seen.tallyOf('ended') } }
}

/** Starts the cluster. @returns the measurement */
export async function prepareMildRow(plan: MildPlan, logs: string): Promise<() => Promise<MildResult>> {
  const fault = mildFaults.find(({ name }) => name === plan.fault)!
  const members = await createMembers({ data: '/run', logs })
  for (const { directories } of members) {
    await mountVolume(directories.database)
    symlinkSync(directories.database, directories.WAL)
  }
  const distant = new Set<Member>()
  await startMembers(members, () => plan.command, fault.needsRelay && (await startRelay(members, distant)))
  const settled = sleep(SETTLE_MS - WARM_UP_MS)
  const log = (text: string): void =>
    appendFileSync(join(logs, 'fault.log'), `${new Date().toISOString()} ${text}\n`)

  async function nextVictim(preferred: readonly Member[]): Promise<Member> {
    const leader = await leaderOf(members)
    return plan.role === 'leader' ? leader : preferred.find((member) => member !== leader)!
  }

  return async () => {
    const victim = await nextVictim(members)
    const others = members.filter((member) => member !== victim)
    const firstTerm = await termOf(members)
    const clients = await startClients(plan.goClient, victim, members, logs)
    await settled
    await waitForOtherRuns()
    const requests = { goOne: 0, goAll: 0, ours: 0 }
    let turn = 0
    // The kinds take turns, so that a disk pause soon meets a write.
    const load = setInterval(() => {
      const kind = KINDS[turn++ % KINDS.length]!
      requests[kind] += 2
      clients[kind].sendPutAndGet()
    }, REQUEST_INTERVAL_MS / KINDS.length)
    const outlivedSoFar = abandonLeases([...others, victim])
    await sleep(WARM_UP_MS)
    await compact(victim)
    // Otherwise every run would meet the requests and renewals in the same phase.
    await sleep(REQUEST_INTERVAL_MS * (0.5 + Math.random()))
    if ((await termOf(members)) !== firstTerm) throw new Error('the leader changed before the fault')
    for (const { seen } of Object.values(clients)) {
      const early = (['failed', 'ended', 'lost'] as const).flatMap((kind) => seen.detailsOf(kind))
      if (early.length > 0) throw new Error(`failed before the fault: ${early.join('; ')}`)
    }

    const cpuPercent = meterCpus()
    log(`${victim.name}: ${fault.name}`)
    await fault.run({ victim, others, nextVictim: () => nextVictim([victim, ...others]), distant, log })
    await sleep(RECOVERY_MS)
    clearInterval(load)
    const cluster = { outlivedLeases: outlivedSoFar(), cpuPercent: cpuPercent() }
    const leader = await leaderOf(members)
    await eventually('the last writes', PATIENCE_MS, () => endWaits(leader))
    const keys = await keysOf(leader)
    return {
      elections: (await termOf(members)) - firstTerm,
      ...cluster,
      goOne: await resultOf('goOne', clients.goOne, requests.goOne, keys),
      goAll: await resultOf('goAll', clients.goAll, requests.goAll, keys),
      ours: await resultOf('ours', clients.ours, requests.ours, keys),
    }
  }
}
