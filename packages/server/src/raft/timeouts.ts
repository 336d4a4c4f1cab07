import { ApiError } from '@etcd-ts/api'
import type { ServerConfig } from '../config/index.ts'
import type { PeerTransport } from './transport.ts'

/** A call may take this long, and two election timeouts. */
const REQUEST_TIMEOUT_BASE_MS = 5000

/** The intervals and timeouts of a member's parts. */
export interface Timing {
  readonly heartbeatMs: number
  readonly electionTimeoutMs: number
  /** The election timeout in heartbeats, which are Raft's ticks. */
  readonly electionTicks: number
  /** How long a call without a deadline of its own may take. */
  readonly requestTimeoutMs: number
}

/** Derives the times from `--heartbeat-interval` and `--election-timeout`. */
export function timingOf({ heartbeatIntervalMs, electionTimeoutMs }: ServerConfig): Timing {
  return {
    heartbeatMs: heartbeatIntervalMs,
    electionTimeoutMs,
    electionTicks: Math.floor(electionTimeoutMs / heartbeatIntervalMs),
    requestTimeoutMs: REQUEST_TIMEOUT_BASE_MS + 2 * electionTimeoutMs,
  }
}

/** The parts that explain why a call got no answer. */
interface TimeoutParts {
  readonly memberId: bigint
  readonly electionTimeoutMs: number
  readonly loop: { readonly leader: bigint; readonly leaderSinceMs: number }
  readonly voters: readonly bigint[]
  readonly transport: Pick<PeerTransport, 'activeSinceMs'>
}

/**
 * The error of a call that has waited in vain since `startedMs`. Like etcd's, it names the cause if that is a leader that was
 * lost around that time, or a connection that has been missing since.
 */
export function timeoutError(parts: TimeoutParts, startedMs: number): ApiError {
  const { memberId, electionTimeoutMs, loop, voters, transport } = parts
  const { leader, leaderSinceMs } = loop
  if (startedMs > leaderSinceMs - 2 * electionTimeoutMs && startedMs < leaderSinceMs)
    return new ApiError('timeoutDueToLeaderFail')
  const wasReached = (id: bigint): boolean => {
    const sinceMs = id === memberId ? 0 : transport.activeSinceMs(id)
    return sinceMs !== undefined && sinceMs <= startedMs
  }
  if (leader === 0n) return new ApiError('timeout')
  if (leader !== memberId) return new ApiError(wasReached(leader) ? 'timeout' : 'timeoutDueToConnectionLost')
  const isQuorumReached = voters.filter(wasReached).length > voters.length / 2
  return new ApiError(isQuorumReached ? 'timeout' : 'timeoutDueToConnectionLost')
}
