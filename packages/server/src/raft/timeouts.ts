import { ApiError } from '@etcd-ts/api'
import type { PeerTransport } from './transport.ts'

/** The parts that explain why a call got no answer. */
export interface TimeoutParts {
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
