import type { Clock } from '@etcd-ts/platform'
import { NONE, type RawNode } from '@etcd-ts/raft'
import type { RaftLoop } from './raft-loop.ts'
import type { PeerTransport } from './transport.ts'

export interface FirstElectionParts {
  readonly memberId: bigint
  readonly node: RawNode
  readonly loop: RaftLoop
  readonly transport: PeerTransport
  readonly clock: Clock
  readonly electionTicks: number
}

const POLL_MS = 50
const GIVE_UP_MS = 5000

/**
 * Shortens the first election of a member (`--initial-election-tick-advance`): once it has reached several others, they would
 * have told it of a leader, so it need not wait a whole election timeout for one. Ends early when there is a leader, which would send a
 * heartbeat for each tick, or when `signal` aborts.
 */
export async function advanceFirstElection(parts: FirstElectionParts, signal: AbortSignal): Promise<void> {
  const { memberId, node, loop, transport, clock, electionTicks } = parts
  const isReached = (id: bigint): boolean => id !== memberId && transport.activeSinceMs(id) !== undefined
  const giveUpMs = clock.monotonicMs() + GIVE_UP_MS
  while (loop.leader === NONE && clock.monotonicMs() < giveUpMs && !signal.aborted) {
    if (node.raft.tracker.ids.filter(isReached).length > 1) {
      loop.advanceTicks(Math.max(0, electionTicks - 2))
      return
    }
    await clock.sleep(POLL_MS, signal)
  }
}
