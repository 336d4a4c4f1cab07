import { etcdserverpb, hexId } from '@etcd-ts/api'
import type { Backend } from '@etcd-ts/backend'
import { HashGroups, type Member, parseMember } from '@etcd-ts/data-dir'
import type { HashKvResult, MvccStore } from '@etcd-ts/mvcc'
import { type Clock, messageOf } from '@etcd-ts/platform'
import type { ServerConfig } from '../config/index.ts'
import type { LogFields } from '../log/index.ts'
import type { Cluster } from '../membership/cluster.ts'
import type { Proposer } from '../raft/proposer.ts'
import type { RaftLoop } from '../raft/raft-loop.ts'
import {
  type NoHash,
  type PeerHashResponse,
  type PeerHash,
  type PeerHashesParts,
  peerHashes,
} from './peer-hashes.ts'

export interface CorruptionParts extends Omit<PeerHashesParts, 'clusterId'> {
  readonly cluster: Cluster
  readonly store: Pick<MvccStore, 'revision' | 'hashKv' | 'compactionHashes'>
  readonly backend: Pick<Backend, 'range'>
  readonly loop: Pick<RaftLoop, 'isLeader' | 'catchUp'>
  readonly proposer: Pick<Proposer, 'alarm'>
  readonly config: Pick<ServerConfig, 'corruptCheckIntervalMs' | 'compactHashCheckIntervalMs'> & {
    readonly features: Pick<ServerConfig['features'], 'CompactHashCheck'>
  }
  readonly clock: Clock
}

/** Member id in an alarm when there is no majority, so the corrupt member cannot be identified. */
const UNKNOWN_MEMBER = 0n

const missingHashWarnings: Readonly<Record<NoHash, string | undefined>> = {
  futureRevision: 'cannot fetch hash from slow remote peer',
  compacted: 'cannot fetch hash from remote peer; local member is behind',
  clusterIdMismatch: 'cluster ID mismatch',
  noResponse: undefined,
}

/**
 * Detects divergence by comparing the members' KV hashes. A member whose hash differs gets the CORRUPT alarm, which
 * blocks all writes until an operator disarms it.
 *
 * Hashes are comparable only at the same revision and the same compact revision. All other pairs are skipped.
 */
export class CorruptionChecks {
  readonly #parts: CorruptionParts
  /** Highest revision at which the compaction hashes of all members matched. */
  #checkedRevision = 0

  constructor(parts: CorruptionParts) {
    this.#parts = parts
  }

  /** Compares a restarting member's data with its peers' before it joins. @throws Error if a peer's hash differs */
  async initialCheck(): Promise<void> {
    const { memberId, store, logger } = this.#parts
    const local = { 'local-member-id': hexId(memberId) }
    logger.info('starting initial corruption check', {
      ...local,
      timeout: `${this.#parts.requestTimeoutMs / 1000}s`,
    })
    const own = await store.hashKv(0n)
    let hasDifferent = false
    for (const response of await this.#requestHashes(own.revision)) {
      const { result } = response
      if (typeof result === 'string') {
        const text = missingHashWarnings[result]
        if (text !== undefined) logger.warn(text, { ...local, ...ownFields(own), ...peerFields(response) })
      } else if (result.hash !== own.hash) {
        const fields = { ...local, ...ownFields(own), ...peerFields(response), ...resultFields(result) }
        if (result.compactRevision === own.compactRevision) {
          logger.warn('found different hash values from remote peer', fields)
          hasDifferent = true
        } else {
          logger.warn('found different compact revision values from remote peer', fields)
        }
      }
    }
    if (hasDifferent) throw new Error(`${hexId(memberId)} found data inconsistency with peers`)
    logger.info('initial corruption checking passed; no corruption', local)
  }

  /** Runs the configured checks until `signal` aborts. They are skipped unless this member is the leader. */
  async run(signal: AbortSignal): Promise<void> {
    const { corruptCheckIntervalMs, compactHashCheckIntervalMs, features } = this.#parts.config
    await Promise.all([
      this.runPeriodic(corruptCheckIntervalMs, signal),
      this.runAtCompactions(features.CompactHashCheck ? compactHashCheckIntervalMs : 0, signal),
    ])
  }

  /** Compares the current hashes of all members every `intervalMs`, until `signal` aborts. */
  runPeriodic(intervalMs: number, signal: AbortSignal): Promise<void> {
    const texts = { enabled: 'enabled corruption checking', failed: 'failed to check hash KV' }
    return this.#repeat(intervalMs, signal, texts, () => this.periodicCheck())
  }

  runAtCompactions(intervalMs: number, signal: AbortSignal): Promise<void> {
    const texts = {
      enabled: 'enabled compaction hash checking',
      failed: 'failed to check compaction hashes',
    }
    return this.#repeat(intervalMs, signal, texts, () => this.compactionCheck())
  }

  /** @param intervalMs 0 disables the check */
  async #repeat(
    intervalMs: number,
    signal: AbortSignal,
    texts: { readonly enabled: string; readonly failed: string },
    check: () => Promise<void>,
  ): Promise<void> {
    if (intervalMs <= 0) return
    const { clock, logger, loop, memberId } = this.#parts
    logger.info(texts.enabled, { 'local-member-id': hexId(memberId), interval: `${intervalMs / 1000}s` })
    while (await clock.sleep(intervalMs, signal)) {
      if (!loop.isLeader) continue
      try {
        await check()
      } catch (error) {
        logger.warn(texts.failed, { error: messageOf(error) })
      }
    }
  }

  /** One round of `runPeriodic`. @throws if this member cannot read its own state or has lost leadership */
  async periodicCheck(): Promise<void> {
    const { memberId, store, logger } = this.#parts
    const own = await store.hashKv(0n)
    const responses = await this.#requestHashes(own.revision)
    // After this read barrier, no peer's response can legitimately be ahead of this member.
    await this.#parts.loop.catchUp()
    const again = await store.hashKv(0n)
    const currentRevision = store.revision
    const suspects = new Set<bigint>()
    if (
      again.revision === own.revision &&
      again.compactRevision === own.compactRevision &&
      again.hash !== own.hash
    ) {
      logger.warn('found hash mismatch', {
        'revision-1': own.revision,
        'compact-revision-1': own.compactRevision,
        'hash-1': own.hash,
        'revision-2': again.revision,
        'compact-revision-2': again.compactRevision,
        'hash-2': again.hash,
      })
      suspects.add(memberId)
    }
    const mismatched = new HashGroups<string>()
    let checked = 0
    for (const { member, result } of responses) {
      if (typeof result === 'string') continue
      checked++
      const mismatch = mismatchOf(result, own, { currentRevision, compactRevision: again.compactRevision })
      if (mismatch === undefined) continue
      logger.warn(mismatch, {
        'leader-revision': currentRevision,
        'leader-compact-revision': again.compactRevision,
        'leader-hash': own.hash,
        'follower-peer-id': hexId(member.id),
        'follower-revision': result.currentRevision,
        'follower-compact-revision': result.compactRevision,
        'follower-hash': result.hash,
      })
      mismatched.add(`${mismatch} ${result.compactRevision} ${result.hash}`, member.id)
    }
    // If a majority agrees on a state that differs from the leader's, the leader is the corrupt member.
    const majority = mismatched.majorityOf(responses.length + 1)
    if (majority !== undefined) suspects.add(memberId)
    for (const [, ids] of mismatched) if (ids !== majority) for (const id of ids) suspects.add(id)
    for (const id of suspects) await this.#raiseAlarm(id)
    logger.info('finished peer corruption check', { 'number-of-peers-checked': checked })
  }

  /** One round of `runAtCompactions`. Checks the newest compaction for which every member still has a hash. */
  async compactionCheck(): Promise<void> {
    const { memberId, store, logger, requestTimeoutMs } = this.#parts
    logger.info('starting compact hash check', {
      'local-member-id': hexId(memberId),
      timeout: `${requestTimeoutMs / 1000}s`,
    })
    const unchecked = store
      .compactionHashes()
      .filter((hash) => hash.revision > this.#checkedRevision)
      .sort((a, b) => b.revision - a.revision)
    let count = 0
    for (const own of unchecked) {
      const responses = await this.#requestHashes(own.revision)
      if (responses.length === 0) continue
      count++
      if (await this.#compareAtCompaction(own, responses)) break
    }
    logger.info('finished compaction hash check', { 'number-of-hashes-checked': count })
  }

  /** @returns whether the round is conclusive: all members were compared, or an alarm was raised */
  async #compareAtCompaction(own: HashKvResult, responses: readonly PeerHashResponse[]): Promise<boolean> {
    const { memberId, logger } = this.#parts
    const holders = new HashGroups<number>()
    holders.add(own.hash, memberId)
    let compared = 0
    for (const { member, result } of responses) {
      const isComparable = typeof result !== 'string' && result.compactRevision === own.compactRevision
      if (!isComparable) {
        logger.warn("Skipped peer's hash", {
          'number-of-peers': responses.length,
          'leader-id': hexId(memberId),
          'peer-id': hexId(member.id),
          reason:
            typeof result === 'string' ? 'no response' : "the peer's CompactRevision doesn't match leader's",
        })
        continue
      }
      compared++
      holders.add(result.hash, member.id)
    }
    if (holders.size === 1) {
      const fields = {
        'number-of-peers-checked': compared,
        'number-of-peers': responses.length,
        revision: own.revision,
      }
      if (compared < responses.length) {
        logger.warn('skipped revision in compaction hash check; was not able to check all peers', fields)
        return false
      }
      logger.info('successfully checked hash on whole cluster', fields)
      this.#checkedRevision = Math.max(this.#checkedRevision, own.revision)
      return true
    }
    const majority = holders.majorityOf(responses.length + 1)
    if (majority === undefined) {
      logger.error(
        'Detected compaction hash mismatch but cannot identify the corrupted members, so intentionally set the memberID as 0',
        { 'leader-id': hexId(memberId), 'leader-revision': own.revision },
      )
      await this.#raiseAlarm(UNKNOWN_MEMBER)
    }
    for (const [hash, ids] of holders) {
      if (ids === majority) continue
      logger.error('Detected compaction hash mismatch', {
        'leader-id': hexId(memberId),
        'leader-revision': own.revision,
        'leader-compact-revision': own.compactRevision,
        'leader-hash': own.hash,
        'peer-ids': ids.map(hexId),
        hash,
      })
      if (majority !== undefined) for (const id of ids) await this.#raiseAlarm(id)
    }
    return true
  }

  /**
   * Finds a majority of members with identical data. It need not include this member.
   *
   * @returns their ids, or undefined if there is no such majority
   * @throws Error if too few members respond to decide
   */
  async majority(): Promise<readonly bigint[] | undefined> {
    const { memberId, store, loop } = this.#parts
    await loop.catchUp()
    const own = await store.hashKv(0n)
    const responses = await this.#requestHashes(own.revision)
    const groups = new HashGroups<string>()
    const add = (id: bigint, { compactRevision, hash }: { compactRevision: number; hash: number }): void =>
      groups.add(`${compactRevision} ${hash}`, id)
    add(memberId, own)
    const isMissing = ({ result }: PeerHashResponse): boolean =>
      result === 'noResponse' || result === 'clusterIdMismatch'
    const missing = responses.filter(isMissing).length
    for (const { member, result } of responses) {
      if (typeof result !== 'string') add(member.id, result)
      // These peers agree that this member's revision does not exist yet, or has been compacted.
      else if (result === 'futureRevision' || result === 'compacted') groups.add(result, member.id)
    }
    const majority = groups.majorityOf(responses.length + 1)
    if (majority === undefined && missing > 0) throw new Error('too few members responded with a hash')
    return majority
  }

  #requestHashes(revision: number): Promise<PeerHashResponse[]> {
    const others = this.#members().filter((member) => member.id !== this.#parts.memberId)
    return peerHashes(others, revision, { ...this.#parts, clusterId: this.#parts.cluster.id })
  }

  /** The cluster's members. Until the WAL has been replayed, they are known only from the backend. */
  #members(): readonly Member[] {
    const { cluster, backend } = this.#parts
    const members = cluster.members()
    if (members.length > 0) return members
    return backend.range('members').map(([, json]) => parseMember(Buffer.from(json).toString('utf8')))
  }

  async #raiseAlarm(memberID: bigint): Promise<void> {
    const { logger } = this.#parts
    const { ACTIVATE } = etcdserverpb.AlarmAction
    const { CORRUPT } = etcdserverpb.AlarmType
    try {
      await this.#parts.proposer.alarm(
        etcdserverpb.AlarmRequest.create({ action: ACTIVATE, memberID, alarm: CORRUPT }),
      )
    } catch (error) {
      logger.warn('failed to raise alarm', { alarm: 'CORRUPT', error: messageOf(error) })
    }
  }
}

/** What is inconsistent about a follower's hash, if anything. `now` is the leader's state after the read barrier. */
function mismatchOf(
  follower: PeerHash,
  own: HashKvResult,
  now: { readonly currentRevision: number; readonly compactRevision: number },
): string | undefined {
  if (follower.currentRevision > now.currentRevision)
    return "revision from follower must be less than or equal to leader's"
  if (follower.compactRevision > now.compactRevision)
    return "compact revision from follower must be less than or equal to leader's"
  if (follower.compactRevision === own.compactRevision && follower.hash !== own.hash)
    return 'same compact revision then hashes must match'
  return undefined
}

function ownFields(own: HashKvResult): LogFields {
  return {
    'local-member-revision': own.revision,
    'local-member-compact-revision': own.compactRevision,
    'local-member-hash': own.hash,
  }
}

function peerFields({ member, endpoint }: PeerHashResponse): LogFields {
  return { 'remote-peer-id': hexId(member.id), 'remote-peer-endpoints': [endpoint] }
}

function resultFields(result: PeerHash): LogFields {
  return {
    'remote-peer-revision': result.currentRevision,
    'remote-peer-compact-revision': result.compactRevision,
    'remote-peer-hash': result.hash,
  }
}
