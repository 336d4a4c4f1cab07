import { ApiError, hexId } from '@etcd-ts/api'
import type { ServerConfig } from '../../common/config/index.ts'
import type { PeerTransport } from './transport.ts'

/** The request timeout is this plus two election timeouts. */
const REQUEST_TIMEOUT_BASE_MS = 5000
/**
 * The stall timeout follows the election timeout, but is never shorter than this. Healthy disks pause for fractions of
 * a second, which a cluster with a short election timeout would otherwise take for stalls.
 */
const STALL_MS_MIN = 1000

export interface Timing {
  readonly heartbeatMs: number
  readonly electionTimeoutMs: number
  /** The election timeout in ticks. One tick is one heartbeat interval. */
  readonly electionTicks: number
  /** Timeout of a request that has no deadline of its own. */
  readonly requestTimeoutMs: number
  /** The stall timeout: the unit of the durations in `self-healing/step-aside/`. */
  readonly stallMs: number
}

export function timingOf({ heartbeatIntervalMs, electionTimeoutMs }: ServerConfig): Timing {
  return {
    heartbeatMs: heartbeatIntervalMs,
    electionTimeoutMs,
    electionTicks: Math.floor(electionTimeoutMs / heartbeatIntervalMs),
    requestTimeoutMs: REQUEST_TIMEOUT_BASE_MS + 2 * electionTimeoutMs,
    stallMs: Math.max(electionTimeoutMs, STALL_MS_MIN),
  }
}

interface TimeoutParts {
  readonly memberId: bigint
  readonly electionTimeoutMs: number
  readonly loop: { readonly leader: bigint; readonly leaderSinceMs: number }
  readonly voters: readonly bigint[]
  readonly transport: Pick<PeerTransport, 'activeSinceMs'>
}

/**
 * The error for a request that started at `startedMs` and has timed out. As in etcd, it names the likely cause: a
 * leader change shortly after the start, or a connection that has not been up for the whole time.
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

/**
 * The timeout of a read on a member that cannot catch up for lack of disk space. It names no path, because permissions
 * are checked only after the wait.
 */
export function diskFullTimeout(memberId: bigint): ApiError {
  const message = `etcdserver: the disk of member ${hexId(memberId)} is full: it has fallen behind its cluster`
  return Object.assign(new ApiError('timeout'), { message })
}
