/** Counts false alarms: a cluster that is busy, but has no faulty member, must keep its leader and its streams. */
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { etcdserverpb } from '@etcd-ts/api'
import { type Member, createMembers, startMembers, termOf } from './cluster.ts'
import { conditions } from './conditions.ts'
import { type Command, atExit } from './sandbox.ts'
import { type Tally, tally } from './tally.ts'

const { KVService, MaintenanceService, WatchService } = etcdserverpb
const WRITERS_PER_MEMBER = 64
/** With single puts, this process would run out of CPU time before the members do. */
const PUTS_PER_WRITE = 32
const VALUE = Buffer.alloc(256, 'x')
const MAINTENANCE_PAUSE_MS = 15_000
const PROBE_PAUSE_MS = 500
/** That of the readiness probe that kubeadm gives etcd. */
const PROBE_TIMEOUT_MS = 15_000
const PATIENT = { timeoutMs: 120_000 }

export interface TrialPlan {
  readonly condition: string
  readonly minutes: number
  readonly command: Command
}

export interface TrialResult {
  readonly minutes: number
  puts: number
  largestDelete: number
  defragmentations: number
  elections: number
  readonly endedWatches: Tally
  readonly failedProbes: Tally
  readonly stalls: Tally
  readonly failedRequests: Tally
}

function stallsOf({ logFile }: Member): string[] {
  return readFileSync(logFile, 'utf8')
    .split('\n')
    .filter((line) => line.includes('has stalled'))
    .map((line) => JSON.parse(line) as { msg: string; cause?: string })
    .map(({ msg, cause }) => (cause === undefined ? msg : `${msg}: ${cause}`))
}

async function saturate(members: readonly Member[], minutes: number): Promise<TrialResult> {
  const result: TrialResult = {
    minutes,
    puts: 0,
    largestDelete: 0,
    defragmentations: 0,
    elections: 0,
    endedWatches: {},
    failedProbes: {},
    stalls: {},
    failedRequests: {},
  }
  const count = (counts: Tally, cause: string): void => tally(counts, cause.replace(/ for \d+s/, ''))
  let keys = 0

  async function write({ grpc }: Member): Promise<void> {
    const success = Array.from({ length: PUTS_PER_WRITE }, () => ({
      request: { case: 'requestPut' as const, value: { key: Buffer.from(`load/${keys++}`), value: VALUE } },
    }))
    await grpc.call(KVService.Txn, { success }, PATIENT)
    result.puts += PUTS_PER_WRITE
  }

  /** A bare stream, because a client would hide its end by resuming it. */
  async function watch({ grpc }: Member): Promise<void> {
    const stream = grpc.open(WatchService.Watch, () => undefined, { metadata: { hasleader: 'true' } })
    stream.send({
      requestUnion: {
        case: 'createRequest',
        value: { key: Buffer.from('load/999'), rangeEnd: Buffer.from('load0') },
      },
    })
    count(result.endedWatches, (await stream.ended).text)
    await sleep(PROBE_PAUSE_MS)
  }

  async function probe(member: Member): Promise<void> {
    const cause = await member.unreadiness(PROBE_TIMEOUT_MS)
    if (cause !== undefined) count(result.failedProbes, cause)
    await sleep(PROBE_PAUSE_MS)
  }

  async function maintain(): Promise<void> {
    await sleep(MAINTENANCE_PAUSE_MS)
    const { grpc } = members[result.defragmentations % members.length]!
    const range = { key: Buffer.from('load/'), rangeEnd: Buffer.from('load0') }
    const { deleted, header } = await grpc.call(KVService.DeleteRange, range, PATIENT)
    result.largestDelete = Math.max(result.largestDelete, deleted)
    await grpc.call(KVService.Compact, { revision: BigInt(header!.revision), physical: true }, PATIENT)
    await grpc.call(MaintenanceService.Defragment, {}, PATIENT)
    result.defragmentations++
  }

  /** Until the process exits. */
  async function repeat(step: (member: Member) => Promise<void>, member: Member): Promise<never> {
    for (;;) {
      await step(member).catch((error: Error) => {
        count(result.failedRequests, `${step.name}: ${error.message}`)
        return sleep(PROBE_PAUSE_MS)
      })
    }
  }

  const firstTerm = await termOf(members)
  const steps = [watch, probe, ...Array.from({ length: WRITERS_PER_MEMBER }, () => write)]
  for (const member of members) for (const step of steps) void repeat(step, member)
  void repeat(maintain, members[0]!)
  await sleep(minutes * 60_000)
  result.elections = (await termOf(members)) - firstTerm
  for (const stall of members.flatMap(stallsOf)) count(result.stalls, stall)
  return result
}

/** Starts the cluster. @returns the measurement */
export async function prepareTrial(plan: TrialPlan, logs: string): Promise<() => Promise<TrialResult>> {
  const data = mkdtempSync(join(tmpdir(), 'bench-saturation-'))
  atExit(() => rmSync(data, { recursive: true, force: true, maxRetries: 5 }))
  const members = await createMembers({ data, logs })
  await startMembers(members, () => [...conditions[plan.condition]!(), ...plan.command])
  return () => saturate(members, plan.minutes)
}
