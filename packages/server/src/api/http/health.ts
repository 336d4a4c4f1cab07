import { etcdserverpb } from '@etcd-ts/api'
import { corruptionIn } from '@etcd-ts/data-dir'
import type { MvccStore } from '@etcd-ts/mvcc'
import { type Clock, messageOf } from '@etcd-ts/platform'
import { type Alarms, alarmName } from '../../state-machine/apply/alarms.ts'
import type { Cluster } from '../../consensus/membership/cluster.ts'
import type { Counters } from '../../common/metrics/index.ts'
import { NOT_READY, passesHealthChecks } from '../condition.ts'
import type { RaftLoop } from '../../consensus/raft/raft-loop.ts'
import { sendOk, sendError, sendNotFound, rejectsMethod, targetOf } from './responses.ts'
import type { HttpRequest, HttpResponse } from './messages.ts'
import type { SelfHealingState } from '../self-healing-state.ts'

export interface HealthParts {
  readonly memberId: bigint
  readonly cluster: Pick<Cluster, 'isLearner' | 'v2'>
  readonly loop: Pick<RaftLoop, 'leader' | 'catchUp'>
  readonly store: Pick<MvccStore, 'range'>
  readonly alarms: Pick<Alarms, 'list'>
  readonly clock: Clock
  readonly metrics: Counters
  readonly selfHealing: Pick<SelfHealingState, 'condition'>
  readonly describePhase: () => string
}

/** Describes the phase of a member that has not joined its cluster, or else its stall, if it has one. */
function problemOf({ selfHealing: { condition }, describePhase }: HealthParts): string | undefined {
  return condition.is === 'joining' ? describePhase() : condition.stall
}

/** The line of a failed `/readyz` that names the member's phase. */
export function phaseLine(description: string): string {
  return `[-]phase failed: ${description}\n`
}

const firstKey = etcdserverpb.RangeRequest.create({
  key: new Uint8Array(1),
  rangeEnd: new Uint8Array(1),
  limit: 1n,
  keysOnly: true,
})

/** The names of the active alarms: `NOSPACE`, `CORRUPT`. */
function activeAlarms({ alarms }: HealthParts): string[] {
  return alarms.list().map((alarm) => alarmName(alarm.alarm))
}

/** Reads one key. As in etcd, the read counts as a Range request in the metrics. @throws ApiError */
async function read(
  { cluster, loop, store, clock, metrics, selfHealing: { condition } }: HealthParts,
  { serializable }: { readonly serializable: boolean },
): Promise<void> {
  const arrivedMs = clock.monotonicMs()
  let success = false
  try {
    if (!serializable && !passesHealthChecks(condition)) throw new Error(condition.stall ?? NOT_READY)
    if (!serializable) await loop.catchUp()
    const startMs = clock.monotonicMs()
    store.range(firstKey)
    success = true
    metrics.mvcc.ranges++
    metrics.requests.rangeReads.observe(true, clock.monotonicMs() - startMs)
  } finally {
    metrics.requests.ranges.observe(success, clock.monotonicMs() - arrivedMs)
  }
  // etcd's health check reads the v2 root too, and that read is visible in the v2 statistics.
  if (!serializable) cluster.v2.fileAt('/')
}

const TEXT = 'text/plain; charset=utf-8'

async function unhealthyReason(parts: HealthParts, query: URLSearchParams): Promise<string | undefined> {
  const excluded = query.getAll('exclude')
  const alarm = activeAlarms(parts).find((name) => !excluded.includes(name))
  if (alarm !== undefined) return `ALARM ${alarm}`
  const serializable = query.get('serializable') === 'true'
  if (!serializable && parts.loop.leader === 0n) return 'RAFT NO LEADER'
  try {
    await read(parts, { serializable })
    return undefined
  } catch (error) {
    return `RANGE ERROR:${messageOf(error)}`
  }
}

async function serveHealth(parts: HealthParts, request: HttpRequest, response: HttpResponse): Promise<void> {
  if (rejectsMethod(request, response, ['GET'])) return
  const reason = await unhealthyReason(parts, targetOf(request).searchParams)
  parts.metrics.server[reason === undefined ? 'healthSuccesses' : 'healthFailures']++
  if (reason === undefined) sendOk(response, TEXT, '{"health":"true","reason":""}')
  else sendError(response, 503, JSON.stringify({ health: 'false', reason }))
}

type Check = (parts: HealthParts) => Promise<void>

const checks: Readonly<Record<string, Check>> = {
  data_corruption: async (parts) => {
    if (activeAlarms(parts).includes('CORRUPT')) throw new Error('alarm activated: CORRUPT')
  },
  serializable_read: (parts) => read(parts, { serializable: true }),
  linearizable_read: (parts) => read(parts, { serializable: false }),
  non_learner: async ({ memberId, cluster }) => {
    if (cluster.isLearner(memberId)) throw new Error('not supported for learner')
  },
}

/**
 * The checks of each probe. `/livez` needs no quorum, because restarting a member does not help when quorum is lost.
 */
const probes: Readonly<Record<string, readonly string[]>> = {
  '/livez': ['serializable_read'],
  '/readyz': ['data_corruption', 'serializable_read', 'linearizable_read', 'non_learner'],
}

/** @param probe `/livez` or `/readyz` */
function countCheck({ metrics }: HealthParts, probe: string, name: string, success: boolean): void {
  const type = probe.slice(1)
  metrics.server.healthcheck.set(Number(success), type, name)
  metrics.server.healthchecks.add(1, type, name, success ? 'success' : 'error')
}

async function serveProbe(
  parts: HealthParts,
  probe: string,
  names: readonly string[],
  request: HttpRequest,
  response: HttpResponse,
): Promise<void> {
  if (rejectsMethod(request, response, ['GET'])) return
  const lines: string[] = []
  let failed = false
  for (const name of names) {
    try {
      await checks[name]?.(parts).catch((error: unknown) => {
        // A member that serves around a corrupt row may not start again.
        if (probe !== '/livez' || corruptionIn(error) === undefined) throw error
      })
      lines.push(`[+]${name} ok\n`)
      countCheck(parts, probe, name, true)
    } catch (error) {
      failed = true
      countCheck(parts, probe, name, false)
      lines.push(`[-]${name} failed: ${messageOf(error)}\n`)
    }
  }
  if (failed) {
    const phase = problemOf(parts)
    if (phase !== undefined) lines.push(phaseLine(phase))
    sendError(response, 503, lines.join(''))
    return
  }
  response.setHeader('X-Content-Type-Options', 'nosniff')
  sendOk(response, TEXT, `${targetOf(request).searchParams.has('verbose') ? lines.join('') : ''}ok\n`)
}

/** Serves `/health`, `/livez`, `/readyz` and checks like `/readyz/non_learner`. @returns false for other paths */
export async function handleHealth(
  parts: HealthParts,
  request: HttpRequest,
  response: HttpResponse,
): Promise<boolean> {
  const { pathname, searchParams } = targetOf(request)
  if (pathname === '/health') {
    await serveHealth(parts, request, response)
    return true
  }
  if (pathname === '/readyz/phase') {
    const phase = problemOf(parts)
    if (phase === undefined) sendOk(response, TEXT, 'ok\n')
    else sendError(response, 503, phaseLine(phase))
    return true
  }
  for (const [probe, names] of Object.entries(probes)) {
    if (pathname === probe) {
      const excluded = searchParams.getAll('exclude')
      await serveProbe(
        parts,
        probe,
        names.filter((name) => !excluded.includes(name)),
        request,
        response,
      )
      return true
    }
    if (pathname.startsWith(`${probe}/`)) {
      const name = pathname.slice(probe.length + 1)
      if (names.includes(name)) await serveProbe(parts, probe, [name], request, response)
      else sendNotFound(response)
      return true
    }
  }
  return false
}
