import type { Random } from '@etcd-ts/platform'
import { Raft, type SavedState } from '@etcd-ts/raft'
import type { ServerConfig } from '../../common/config/index.ts'

/** One eighth of etcd's limit. A larger message of small entries would block the event loop for too long. */
const MESSAGE_BYTES_MAX = 128 * 1024
const INFLIGHT_MESSAGES_MAX = 512
/** Less than a peer's stream can queue, so that appends to a busy follower wait instead of being dropped. */
const INFLIGHT_BYTES_MAX = 24 * 1024 * 1024
/**
 * Bounds the applied entries in flight to a lagging follower, because reading them back from the log takes a copy. It
 * is twice what Linux lets a TCP connection have in flight, so that a long link stays full while the follower syncs.
 */
const CATCH_UP_BYTES_MAX = 8 * 1024 * 1024
/** Same as etcd. A leader with this many unapplied bytes stops accepting proposals, which then wait and time out. */
const UNAPPLIED_BYTES_MAX = 1024 * 1024 * 1024

export interface NewRaftOptions extends SavedState {
  readonly memberId: bigint
  readonly electionTicks: number
  readonly config: Pick<ServerConfig, 'preVote' | 'electionTimeoutMs'>
  readonly random: Random
}

/** Starts Raft from the state that was recovered from disk. */
export function newRaft(options: NewRaftOptions): Raft {
  const { memberId: id, electionTicks, config, random } = options
  const { preVote, electionTimeoutMs } = config
  const limits = {
    messageBytes: MESSAGE_BYTES_MAX,
    inflightMessages: INFLIGHT_MESSAGES_MAX,
    inflightBytes: INFLIGHT_BYTES_MAX,
    catchUpBytes: CATCH_UP_BYTES_MAX,
    unappliedBytes: UNAPPLIED_BYTES_MAX,
  }
  return new Raft({ id, electionTicks, electionTimeoutMs, preVote, limits, random }, options)
}
