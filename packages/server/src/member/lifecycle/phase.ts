/** The phases of a member. ARCHITECTURE.md draws the main transitions, and `supervisor.ts` makes them. */
import type { StorageSource } from '../../storage/bootstrap/open-storage.ts'
import type { Serving } from '../frontend/frontend.ts'
import type { Member } from '../member.ts'

/** The error that has ended a phase. */
export interface Failure {
  readonly error: unknown
}

export type Phase =
  /** Waits for another process to release the data directory. */
  | { readonly is: 'locking' }
  /** Has no WAL, and derives its identity from the flags, a discovery service or its peers, as etcd does. */
  | { readonly is: 'bootstrapping' }
  /** Has no WAL to keep, and founds, restores or joins a cluster with `--initial-cluster-state=auto`. */
  | { readonly is: 'identifying' }
  /** Has a corrupt WAL, and has the cluster remove that identity. */
  | { readonly is: 'retiring'; readonly cause: unknown }
  /** Replaces its corrupt database. */
  | { readonly is: 'repairing'; readonly cause: unknown }
  /** Reads its files, or creates them for a new member. */
  | { readonly is: 'opening'; readonly from: StorageSource }
  /** Takes part in Raft, and catches up. */
  | { readonly is: 'joining'; readonly member: Member }
  /** Cannot join for lack of a leader or of disk space. A member that is `behind` has never caught up, or lacks required authentication. */
  | { readonly is: 'stranded' | 'behind'; readonly member: Member; readonly joined: Promise<void> }
  | { readonly is: 'ready'; readonly member: Member }
  /** Has found that a restore has replaced its cluster in its absence. It still takes part in Raft. */
  | { readonly is: 'replaced'; readonly member: Member }
  /** Hands over leadership, finishes its requests, and closes its files. */
  | { readonly is: 'draining'; readonly member: Member; readonly failure: Failure | undefined }
  | { readonly is: 'stopped'; readonly failure: Failure | undefined }

/**
 * The phases that may follow each phase, after its success, an error or a stop. An open member always passes through
 * `draining`, so that its files are closed before anything replaces them. A failed repair or retirement is not simply repeated.
 */
export const phasesAfter: Readonly<Record<Phase['is'], readonly Phase['is'][]>> = {
  locking: ['bootstrapping', 'identifying', 'opening', 'repairing', 'retiring', 'stopped'],
  bootstrapping: ['opening', 'repairing', 'stopped'],
  identifying: ['identifying', 'opening', 'repairing', 'retiring', 'stopped'],
  retiring: ['identifying', 'opening', 'repairing', 'stopped'],
  repairing: ['opening', 'retiring', 'stopped'],
  opening: ['joining', 'repairing', 'retiring', 'stopped'],
  joining: ['ready', 'stranded', 'behind', 'replaced', 'draining'],
  stranded: ['ready', 'replaced', 'draining'],
  behind: ['ready', 'replaced', 'draining'],
  ready: ['replaced', 'draining'],
  replaced: ['draining'],
  draining: ['bootstrapping', 'identifying', 'opening', 'repairing', 'stopped'],
  stopped: [],
}

/**
 * What each phase does with clients. They wait where they would with etcd, and are sent elsewhere where a wait has no
 * end in sight. `/livez`, `/readyz` and `/metrics` respond in every phase, and peers are served in those with a member.
 */
export const clientsIn = {
  locking: 'wait',
  bootstrapping: 'wait',
  identifying: 'rejected',
  retiring: 'rejected',
  repairing: 'rejected',
  opening: 'wait',
  joining: 'wait',
  stranded: 'served',
  // Its state may predate `auth enable`.
  behind: 'rejected',
  ready: 'served',
  replaced: 'rejected',
  draining: 'unchanged',
  stopped: 'rejected',
} as const satisfies Record<Phase['is'], Serving['clients']>

/** What a phase waits for, unless its work has reported something more exact. */
export function waitOf(phase: Phase): string {
  switch (phase.is) {
    case 'locking':
      return 'waiting for another process to release the data directory'
    case 'bootstrapping':
      return 'waiting for the other members, their DNS records or the discovery service'
    case 'identifying':
    case 'retiring':
      return 'waiting for the members in --initial-cluster'
    case 'repairing':
      return 'waiting for an intact copy of the database'
    case 'opening':
      return phase.from === 'takeover' ? "converting etcd's database" : 'reading the WAL and the database'
    case 'joining':
    case 'stranded':
    case 'behind': {
      const { loop, diskGuard } = phase.member.parts
      if (diskGuard.problem !== undefined) return 'waiting for disk space'
      if (loop.appliedIndex < loop.committedIndex)
        return `applying entry ${loop.appliedIndex} of ${loop.committedIndex}`
      if (loop.needsOtherLeader)
        return 'the leader does not resend entries that this member has lost; run "etcdctl move-leader", or restart the leader'
      return loop.leader === 0n
        ? 'waiting for a quorum to elect a leader'
        : "waiting for the leader's entries or snapshot"
    }
    case 'replaced':
      return 'a restore has replaced the cluster; waiting for "etcdctl member leave --undo"'
    case 'draining':
      return 'waiting for open requests and writes to the disk'
    case 'ready':
    case 'stopped':
      return ''
  }
}
