import { etcdserverpb, hexId } from '@etcd-ts/api'
import type { Backend } from '@etcd-ts/backend'
import { type Member, parseMember } from '@etcd-ts/data-dir'
import type { HashKvResult, MvccStore } from '@etcd-ts/mvcc'
import { type Clock, messageOf } from '@etcd-ts/platform'
import type { ServerConfig } from '../../common/config/index.ts'
import type { LogFields } from '../../common/log/index.ts'
import type { Proposer } from '../../consensus/raft/proposer.ts'
import type { RaftLoop } from '../../consensus/raft/raft-loop.ts'
import { CompactionCheck, type CompactionCheckParts, type Mismatch } from './compaction-check.ts'
import { type Conflict, type Verdict, judgeHashes } from './hash-verdict.ts'
import { type NoHash, type PeerHashResponse, peerHashes } from './peer-hashes.ts'

export interface CorruptionParts extends CompactionCheckParts {
  readonly store: CompactionCheckParts['store'] & Pick<MvccStore, 'hashKv'>
  readonly backend: Pick<Backend, 'range'>
  readonly loop: Pick<RaftLoop, 'isLeader' | 'catchUp'>
  readonly proposer: Pick<Proposer, 'alarm'>
  readonly config: Pick<ServerConfig, 'corruptCheckIntervalMs' | 'compactHashCheckIntervalMs'> & {
    readonly features: Pick<ServerConfig['features'], 'CompactHashCheck'>
  }
  readonly clock: Clock
}

interface Warning {
  readonly message: string
  readonly detail?: string
}

/** Why the initial check has skipped a peer: etcd's message, and what it means. One that did not respond has already been logged. */
const skipWarnings: Readonly<Record<NoHash | 'otherCompaction', Warning | undefined>> = {
  futureRevision: {
    message: 'cannot fetch hash from slow remote peer',
    detail: 'a peer has not yet reached the revision to compare',
  },
  compacted: {
    message: 'cannot fetch hash from remote peer; local member is behind',
    detail: 'a peer has already compacted the revision to compare',
  },
  otherCompaction: {
    message: 'found different compact revision values from remote peer',
    detail: "a peer's hash is not comparable, because its last compaction differs",
  },
  clusterIdMismatch: { message: 'cluster ID mismatch' },
  noResponse: undefined,
}

/** These explain a CORRUPT alarm. Operators search for them, so they read as in etcd. */
const conflictWarnings: Readonly<Record<Conflict, string>> = {
  revisionAhead: "revision from follower must be less than or equal to leader's",
  compactionAhead: "compact revision from follower must be less than or equal to leader's",
  hash: 'same compact revision then hashes must match',
}

/**
 * Detects divergence by comparing the members' KV hashes. With etcd's flags, a member whose hash differs gets the CORRUPT
 * alarm, which blocks all writes until an operator disarms it.
 *
 * Hashes are comparable only at the same revision and the same compact revision. Any other pair makes a check incomplete.
 */
export class CorruptionChecks {
  readonly #parts: CorruptionParts
  readonly #compactions: CompactionCheck

  constructor(parts: CorruptionParts) {
    this.#parts = parts
    this.#compactions = new CompactionCheck(parts)
  }

  get mismatch(): Mismatch | undefined {
    return this.#compactions.mismatch
  }

  /** @see CompactionCheck.clearMismatch */
  clearMismatch(): void {
    this.#compactions.clearMismatch()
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
    const verdict = judgeHashes({ memberId, own, responses: await this.#requestHashes(own.revision) })
    for (const response of [...verdict.incomparable, ...verdict.dissents]) {
      const { member, endpoint, result } = response
      const warning: Warning | undefined =
        'conflict' in response
          ? { message: 'found different hash values from remote peer' }
          : skipWarnings[typeof result === 'string' ? result : 'otherCompaction']
      if (warning === undefined) continue
      logger.warn(warning.message, {
        ...local,
        ...hashFields('local-member', own.revision, own),
        'remote-peer-id': hexId(member.id),
        'remote-peer-endpoints': [endpoint],
        ...(typeof result === 'string' ? {} : hashFields('remote-peer', result.currentRevision, result)),
        detail: warning.detail,
      })
    }
    const skipped = this.#count('initial', verdict)
    if (verdict.suspects.length > 0) throw new Error(`${hexId(memberId)} found data inconsistency with peers`)
    if (skipped.length === 0) logger.info('initial corruption checking passed; no corruption', local)
    else logger.warn('initial corruption check is incomplete', { ...local, 'skipped-peer-ids': skipped })
  }

  /** Runs the configured checks until `signal` aborts. They are the leader's task. */
  async run(signal: AbortSignal): Promise<void> {
    const { corruptCheckIntervalMs, compactHashCheckIntervalMs } = this.#parts.config
    await Promise.all([
      this.runPeriodic(corruptCheckIntervalMs, signal),
      this.runAtCompactions(compactHashCheckIntervalMs, signal),
    ])
  }

  /** Compares the current hashes of all members every `intervalMs`, until `signal` aborts. */
  runPeriodic(intervalMs: number, signal: AbortSignal): Promise<void> {
    const texts = { enabled: 'enabled corruption checking', failed: 'failed to check hash KV' }
    return this.#repeat(intervalMs, signal, texts, async () => {
      if (this.#parts.loop.isLeader) await this.periodicCheck()
    })
  }

  runAtCompactions(intervalMs: number, signal: AbortSignal): Promise<void> {
    const texts = {
      enabled: 'enabled compaction hash checking',
      failed: 'failed to check compaction hashes',
    }
    return this.#repeat(intervalMs, signal, texts, async () => {
      // A former leader follows up on its report, for which the new one may have no hashes.
      if (this.#parts.loop.isLeader || this.mismatch !== undefined) await this.compactionCheck()
    })
  }

  /** @param intervalMs 0 disables the check */
  async #repeat(
    intervalMs: number,
    signal: AbortSignal,
    texts: { readonly enabled: string; readonly failed: string },
    check: () => Promise<void>,
  ): Promise<void> {
    if (intervalMs <= 0) return
    const { clock, logger, memberId } = this.#parts
    logger.info(texts.enabled, { 'local-member-id': hexId(memberId), interval: `${intervalMs / 1000}s` })
    while (await clock.sleep(intervalMs, signal)) {
      try {
        await check()
      } catch (error) {
        logger.warn(texts.failed, { error: messageOf(error) })
      }
    }
  }

  /** One round of `runPeriodic`. @throws if this member cannot read its own state or has lost leadership */
  async periodicCheck(): Promise<void> {
    const { memberId, store, loop, logger } = this.#parts
    const own = await store.hashKv(0n)
    const responses = await this.#requestHashes(own.revision)
    await loop.catchUp()
    const settled = { ...(await store.hashKv(0n)), currentRevision: store.revision }
    const verdict = judgeHashes({ memberId, own, responses, settled })
    if (verdict.isUnstable) {
      logger.warn('found hash mismatch', {
        'revision-1': own.revision,
        'compact-revision-1': own.compactRevision,
        'hash-1': own.hash,
        'revision-2': settled.revision,
        'compact-revision-2': settled.compactRevision,
        'hash-2': settled.hash,
      })
    }
    for (const { member, result, conflict } of verdict.dissents) {
      logger.warn(conflictWarnings[conflict], {
        ...hashFields('leader', settled.currentRevision, { ...settled, hash: own.hash }),
        'follower-peer-id': hexId(member.id),
        ...hashFields('follower', result.currentRevision, result),
      })
    }
    for (const id of verdict.suspects) await this.#raiseAlarm(id)
    const skipped = this.#count('periodic', verdict)
    const fields = { 'number-of-peers-checked': responses.length - skipped.length }
    if (skipped.length > 0)
      logger.warn('peer corruption check is incomplete', { ...fields, 'skipped-peer-ids': skipped })
    logger.info('finished peer corruption check', fields)
  }

  /** Counts the result of a check. @returns the ids of the peers that had no comparable hash */
  #count(check: 'initial' | 'periodic', { suspects, incomparable }: Verdict): string[] {
    const result = suspects.length > 0 ? 'mismatch' : incomparable.length > 0 ? 'incomplete' : 'match'
    this.#parts.metrics.mvcc.hashChecks[check][result]++
    return incomparable.map(({ member }) => hexId(member.id))
  }

  /** One round of `runAtCompactions`. */
  async compactionCheck(): Promise<void> {
    const { config, loop } = this.#parts
    const suspects = await this.#compactions.round()
    if (config.features.CompactHashCheck && loop.isLeader)
      for (const id of suspects) await this.#raiseAlarm(id)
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

function hashFields(
  owner: string,
  revision: number,
  { compactRevision, hash }: Pick<HashKvResult, 'compactRevision' | 'hash'>,
): LogFields {
  return {
    [`${owner}-revision`]: revision,
    [`${owner}-compact-revision`]: compactRevision,
    [`${owner}-hash`]: hash,
  }
}
