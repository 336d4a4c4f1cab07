/** The condition of an open member, and what it serves in each. `self-healing/step-aside/` chooses it, and every API and probe reads it. */
import { hexId, statusTable } from '@etcd-ts/api'
import { GrpcError } from '@etcd-ts/grpc'

export const NOT_READY = 'etcdserver: not ready: this member has not rejoined its cluster since it started'

interface Service {
  /** `/health`, `/readyz` and gRPC health. They can still fail for etcd's reasons, such as an alarm. */
  readonly health: 'passes' | 'fails'
  /**
   * Writes, linearizable reads and watches. `rejected` also ends the open watches. Liveness, metrics, status and lease
   * renewals are served in every condition, and serializable reads in all but `diverged`.
   */
  readonly requests: 'served' | 'rejected'
}

export const servedIn = {
  /** Has not joined its cluster since it started. Its phase decides whether clients reach it. */
  joining: { health: 'fails', requests: 'served' },
  serving: { health: 'passes', requests: 'served' },
  /** Has stalled, with `--auto-step-aside=false`. */
  reporting: { health: 'passes', requests: 'served' },
  /** Has stalled, and no other member can take over. */
  stalled: { health: 'fails', requests: 'served' },
  /** The first stage of stepping aside: clients that can choose another member should, and the others lose nothing. */
  advising: { health: 'fails', requests: 'served' },
  /** The second stage: requests would time out anyway. */
  refusing: { health: 'fails', requests: 'rejected' },
  /** Like `refusing`, but with the errors of a full disk, where a service has them. */
  outOfSpace: { health: 'fails', requests: 'rejected' },
  /** A majority has other data. The member also rejects the reads that need no quorum. */
  diverged: { health: 'fails', requests: 'rejected' },
} as const satisfies Record<string, Service>

export interface Condition {
  readonly is: keyof typeof servedIn
  /** What keeps the member from serving, unless `joining` or `serving`. It names no path, because anybody may ask. */
  readonly stall?: string
  /** Whether the member's disk is nearly full, and that of another voter is not. */
  readonly hasRoomElsewhere?: boolean
}

export const DIVERGED: Condition = { is: 'diverged', stall: 'its data differs from that of the majority' }

export function passesHealthChecks(condition: Condition): boolean {
  return servedIn[condition.is].health === 'passes'
}

export function rejectsRequests(condition: Condition): boolean {
  return servedIn[condition.is].requests === 'rejected'
}

/** The error for a request that a stalled member has not begun. */
export function stallError(memberId: bigint, { stall }: Condition): GrpcError {
  const { code, text } = statusTable.steppedAside
  return new GrpcError(code, `${text} (${hexId(memberId)}): ${stall}`)
}
