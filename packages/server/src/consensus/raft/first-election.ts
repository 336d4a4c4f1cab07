import type { Clock } from '@etcd-ts/platform'
import { NONE, type Raft } from '@etcd-ts/raft'
import type { RaftLoop } from './raft-loop.ts'
import type { PeerTransport } from './transport.ts'

export interface FirstElectionParts {
  readonly memberId: bigint
  readonly raft: Raft
  readonly loop: RaftLoop
  readonly transport: PeerTransport
  readonly clock: Clock
  readonly electionTicks: number
}

const POLL_MS = 50
const WAIT_MS_MAX = 5000

/**
 * Implements `--initial-election-tick-advance`. Once several peers are connected, an existing leader would have made
 * itself known, so the election timer is fast-forwarded. Returns without ticking if a leader is known (a leader sends
 * a heartbeat on every tick) or `signal` aborts.
 */
export async function advanceFirstElection(parts: FirstElectionParts, signal: AbortSignal): Promise<void> {
  const { memberId, raft, loop, transport, clock, electionTicks } = parts
  const isConnected = (id: bigint): boolean => id !== memberId && transport.activeSinceMs(id) !== undefined
  const deadlineMs = clock.monotonicMs() + WAIT_MS_MAX
  while (loop.leader === NONE && clock.monotonicMs() < deadlineMs && !signal.aborted) {
    if (raft.membership.ids.filter(isConnected).length > 1) {
      loop.advanceTicks(Math.max(0, electionTicks - 2))
      return
    }
    await clock.sleep(POLL_MS, signal)
  }
}
