import { formatDuration, formatJson, hexId, nanoseconds } from '@etcd-ts/api'
import type { Clock } from '@etcd-ts/platform'
import { formatTime } from '@etcd-ts/v2store'
import type { ServerConfig } from '../../common/config/index.ts'
import type { HttpResponse } from '../http/messages.ts'
import type { Cluster } from '../../consensus/membership/cluster.ts'
import type { Counters } from '../../common/metrics/index.ts'
import type { RaftLoop } from '../../consensus/raft/raft-loop.ts'
import { sendJson, sendMessage } from './responses.ts'

export interface StatsParts {
  readonly memberId: bigint
  readonly config: Pick<ServerConfig, 'name'>
  readonly cluster: Pick<Cluster, 'v2' | 'members'>
  readonly loop: Pick<RaftLoop, 'leader' | 'isLeader' | 'leaderSinceMs'>
  readonly clock: Clock
  readonly metrics: Counters
}

/** Go's zero time, which etcd reports for an event that has not happened. */
const NEVER = '0001-01-01T00:00:00Z'

export class Stats {
  readonly #parts: StatsParts
  readonly #startedMs: number

  constructor(parts: StatsParts) {
    this.#parts = parts
    this.#startedMs = parts.clock.wallMs()
  }

  self(response: HttpResponse): void {
    const { memberId, config, loop, metrics } = this.#parts
    const { appendsReceived, appendsSent } = metrics.network
    const state = loop.isLeader ? 'StateLeader' : 'StateFollower'
    const parts = [
      `"name":${formatJson(config.name)}`,
      `"id":"${hexId(memberId)}"`,
      `"state":"${state}"`,
      `"startTime":"${timeOf(this.#startedMs)}"`,
      `"leaderInfo":${this.#leaderInfo()}`,
      ...this.#rateJson('recv', appendsReceived),
      ...this.#rateJson('send', appendsSent),
    ]
    sendJson(response, 200, `{${parts.join(',')}}`)
  }

  /** Reports the append latency of each follower. Only the leader has these figures. */
  leader(response: HttpResponse): void {
    const { memberId, cluster, loop, metrics } = this.#parts
    if (!loop.isLeader) {
      sendMessage(response, 403, 'not current leader')
      return
    }
    const followers = Object.fromEntries(
      cluster
        .members()
        .filter(({ id }) => id !== memberId)
        .map(({ id }) => hexId(id))
        .sort()
        .map((id) => {
          const { current, average, standardDeviation, minimum, maximum, failures, successes } =
            metrics.network.peer(id).appends
          const latency = { current, average, standardDeviation, minimum, maximum }
          return [id, { latency, counts: { fail: failures, success: successes } }]
        }),
    )
    sendJson(response, 200, JSON.stringify({ leader: hexId(memberId), followers }))
  }

  store(response: HttpResponse): void {
    sendJson(response, 200, JSON.stringify(this.#parts.cluster.v2.stats))
  }

  #leaderInfo(): string {
    const { clock, loop } = this.#parts
    const { leader } = loop
    if (leader === 0n) return `{"leader":"","uptime":"0s","startTime":"${NEVER}"}`
    const uptimeMs = clock.monotonicMs() - loop.leaderSinceMs
    const sinceMs = clock.wallMs() - uptimeMs
    const uptime = formatDuration(nanoseconds(uptimeMs))
    return `{"leader":"${hexId(leader)}","uptime":"${uptime}","startTime":"${timeOf(sinceMs)}"}`
  }

  #rateJson(prefix: 'recv' | 'send', appends: Counters['network']['appendsSent']): string[] {
    const { requests, bytes } = appends.perSecond(this.#parts.clock.monotonicMs())
    return [
      `"${prefix}AppendRequestCnt":${appends.count}`,
      ...(requests === 0 ? [] : [`"${prefix}PkgRate":${requests}`]),
      ...(bytes === 0 ? [] : [`"${prefix}BandwidthRate":${bytes}`]),
    ]
  }
}

function timeOf(wallMs: number): string {
  return formatTime(BigInt(Math.round(wallMs * 1000)) * 1000n)
}
