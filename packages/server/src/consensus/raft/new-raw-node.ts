import type { Random } from '@etcd-ts/platform'
import { type MemoryStorage, RawNode } from '@etcd-ts/raft'
import type { ServerConfig } from '../../common/config/index.ts'
import type { Logger } from '../../common/log/index.ts'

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

export interface RawNodeOptions {
  readonly memberId: bigint
  /** The log as recovered from disk. */
  readonly log: MemoryStorage
  /** Index of the latest snapshot. Later entries are replayed. */
  readonly snapshotIndex: number
  readonly electionTicks: number
  readonly config: Pick<ServerConfig, 'preVote' | 'electionTimeoutMs'>
  readonly random: Random
  readonly logger: Logger
}

/** Creates the Raft node. All settings match etcd's except three limits on size, the omitted messages and the successor. */
export function newRawNode(options: RawNodeOptions): RawNode {
  const { memberId, log, snapshotIndex, electionTicks, config, random, logger } = options
  return new RawNode({
    id: memberId,
    electionTicks,
    electionTimeoutMs: config.electionTimeoutMs,
    heartbeatTicks: 1,
    storage: log,
    applied: snapshotIndex,
    asyncStorageWrites: true,
    maxSizePerMessage: MESSAGE_BYTES_MAX,
    maxInflightMessages: INFLIGHT_MESSAGES_MAX,
    maxInflightBytes: INFLIGHT_BYTES_MAX,
    maxCatchUpBytes: CATCH_UP_BYTES_MAX,
    maxUncommittedSize: UNAPPLIED_BYTES_MAX,
    checkQuorum: true,
    preVote: config.preVote,
    omitRedundantMessages: true,
    namesSuccessor: true,
    random,
    // Raft's info messages are verbose, so they are logged at debug level. The loop logs leader changes itself.
    logger: {
      ...(logger.isEnabled('debug') ? { info: (text: string) => logger.debug(text) } : {}),
      warn: (text) => logger.warn(text),
      error: (text) => logger.error(text),
    },
  })
}
