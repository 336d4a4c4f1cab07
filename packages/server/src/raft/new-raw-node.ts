import type { Random } from '@etcd-ts/platform'
import { type MemoryStorage, RawNode } from '@etcd-ts/raft'
import type { ServerConfig } from '../config/index.ts'
import type { Logger } from '../log/index.ts'

/** An eighth of etcd's: a message of more small entries would take a turn of the event loop too long. */
const MESSAGE_BYTES_MAX = 128 * 1024
const INFLIGHT_MESSAGES_MAX = 512
/** As in etcd. A leader with so many bytes of entries that are not applied takes no more: proposals wait, and time out. */
const UNAPPLIED_BYTES_MAX = 1024 * 1024 * 1024

export interface RawNodeOptions {
  readonly memberId: bigint
  /** The log that the disk holds. */
  readonly log: MemoryStorage
  /** Index of the newest snapshot: entries after it are applied again. */
  readonly snapshotIndex: number
  readonly electionTicks: number
  readonly config: Pick<ServerConfig, 'preVote'>
  readonly random: Random
  readonly logger: Logger
}

/** Creates the state machine of Raft, with the settings of etcd, but for the size of messages. */
export function newRawNode(options: RawNodeOptions): RawNode {
  const { memberId, log, snapshotIndex, electionTicks, config, random, logger } = options
  return new RawNode({
    id: memberId,
    electionTicks,
    heartbeatTicks: 1,
    storage: log,
    applied: snapshotIndex,
    asyncStorageWrites: true,
    maxSizePerMessage: MESSAGE_BYTES_MAX,
    maxInflightMessages: INFLIGHT_MESSAGES_MAX,
    maxUncommittedSize: UNAPPLIED_BYTES_MAX,
    checkQuorum: true,
    preVote: config.preVote,
    random,
    // Its info lines are too many for the log; the loop logs changes of leadership.
    logger: {
      ...(logger.isEnabled('debug') ? { info: (text: string) => logger.debug(text) } : {}),
      warn: (text) => logger.warn(text),
      error: (text) => logger.error(text),
    },
  })
}
