import { hexId } from '@etcd-ts/api'
import { HashGroups } from '@etcd-ts/data-dir'
import type { HashKvResult, MvccStore } from '@etcd-ts/mvcc'
import type { ServerConfig } from '../../common/config/index.ts'
import type { Cluster } from '../../consensus/membership/cluster.ts'
import type { Counters } from '../../common/metrics/index.ts'
import type { RaftLoop } from '../../consensus/raft/raft-loop.ts'
import { type PeerHashesParts, peerCompactionHash } from './peer-hashes.ts'

export interface CompactionCheckParts extends Omit<PeerHashesParts, 'clusterId'> {
  readonly cluster: Cluster
  readonly loop: Pick<RaftLoop, 'catchUp'>
  readonly store: Pick<MvccStore, 'revision' | 'compactedRevision' | 'compactionHashes' | 'futureCompactions'>
  readonly config: { readonly features: Pick<ServerConfig['features'], 'CompactHashCheck'> }
  readonly metrics: Counters
}

export interface Mismatch {
  readonly revision: number
  /** The members outside the majority or, without one, all that were compared. */
  readonly memberIds: readonly bigint[]
}

/** Member id in an alarm when there is no majority, so the corrupt member cannot be identified. */
const UNKNOWN_MEMBER = 0n

const ADVICE =
  "a member of etcd-ts that a majority contradicts resyncs, but the majority may be wrong: keep all data directories, and run 'etcdctl doctor' (docs/operations/recovery.md)"

/** Members by their hash. A compaction fails on a member that lacks its revision. */
type Holders = HashGroups<number | 'notCompacted'>

/** Compares the hashes that compactions compute anyway. Without the CompactHashCheck gate, it makes no peer compute another. */
export class CompactionCheck {
  readonly #parts: CompactionCheckParts
  /** The compactions up to this revision need no further round. */
  #doneRevision = 0
  /** The newest compaction that a round has tried. */
  #triedRevision = 0
  /** The store's `futureCompactions` at the last round. */
  #futureCompactions = 0
  #mismatch: Mismatch | undefined
  /** The peers whose last comparable hash differed from this member's, with its revision. */
  readonly #differing = new Map<bigint, number>()

  constructor(parts: CompactionCheckParts) {
    this.#parts = parts
  }

  /** The last mismatch, until it is cleared, or each peer that differed has matched again or has been removed. */
  get mismatch(): Mismatch | undefined {
    const lasts = [...this.#differing.keys()].some((id) => this.#parts.cluster.member(id) !== undefined)
    return lasts ? this.#mismatch : undefined
  }

  /** Call it when all members that the mismatch names have the majority's data. */
  clearMismatch(): void {
    this.#mismatch = undefined
  }

  /** Checks the newest compaction for which every member still has a hash. @returns the ids that an alarm would name */
  async round(): Promise<readonly bigint[]> {
    const { memberId, cluster, store, config, logger, requestTimeoutMs } = this.#parts
    const isGated = config.features.CompactHashCheck
    const level = isGated ? 'info' : 'debug'
    logger[level]('starting compact hash check', {
      'local-member-id': hexId(memberId),
      timeout: `${requestTimeoutMs / 1000}s`,
    })
    await this.#checkFailedCompactions()
    const hashes = cluster.othersThan(memberId).length === 0 ? [] : store.compactionHashes()
    const unchecked = hashes.filter(({ revision }) => revision > this.#doneRevision).toReversed()
    let count = 0
    let suspects: readonly bigint[] | undefined
    for (const own of unchecked) {
      count++
      suspects = await this.#compare(own)
      if (suspects !== undefined) break
    }
    this.#triedRevision = unchecked[0]?.revision ?? this.#triedRevision
    // etcd logs a warning each time that it is asked for a hash that it lacks.
    if (!isGated && suspects === undefined) this.#doneRevision = unchecked[1]?.revision ?? this.#doneRevision
    logger[level]('finished compaction hash check', { 'number-of-hashes-checked': count })
    return suspects ?? []
  }

  /** A member that lacks revisions fails the compactions that its peers make, and so never has a hash to compare. */
  async #checkFailedCompactions(): Promise<void> {
    const { memberId, cluster, store, metrics, logger } = this.#parts
    if (store.futureCompactions === this.#futureCompactions) return
    this.#futureCompactions = store.futureCompactions
    // No peer has a hash at this revision, so each responds with its compact revision.
    const request = { revision: -1, fallsBack: false }
    const parts = { ...this.#parts, clusterId: cluster.id }
    const responses = await Promise.all(
      cluster
        .othersThan(memberId)
        .map((peer) => peerCompactionHash(peer, request, this.#hasCompacted, parts)),
    )
    const ahead = responses.flatMap(({ member, result }) => (result === 'notCompacted' ? member.id : []))
    if (ahead.length === 0) return
    const { revision } = store
    for (const id of ahead) this.#differing.set(id, store.compactedRevision)
    // The other peers may just not have responded, so they are no majority for this member.
    const isOutvoted = ahead.length > (responses.length + 1) / 2
    this.#note(revision, isOutvoted ? [memberId] : [memberId, ...ahead], [memberId, ...ahead])
    metrics.mvcc.hashChecks.compaction.mismatch++
    logger.error('Detected compaction hash mismatch', {
      'leader-id': hexId(memberId),
      'leader-revision': revision,
      'peer-ids': ahead.map(hexId),
      reason: 'a compaction failed on this member, but not on these peers',
      advice: ADVICE,
    })
  }

  /** @returns undefined if no hash differs, but one is missing */
  async #compare(own: HashKvResult): Promise<readonly bigint[] | undefined> {
    const { memberId, cluster, store, config, metrics, logger } = this.#parts
    const { revision } = own
    const isGated = config.features.CompactHashCheck
    const peers = cluster.othersThan(memberId)
    // Below its compact revision, a member returns a stored hash or an error. At that revision, it may scan its store.
    const request = { revision, fallsBack: isGated || revision < store.compactedRevision }
    const parts = { ...this.#parts, clusterId: cluster.id }
    const responses = await Promise.all(
      peers.map((peer) => peerCompactionHash(peer, request, this.#hasCompacted, parts)),
    )
    const holders: Holders = new HashGroups()
    holders.add(own.hash, memberId)
    const skipped: string[] = []
    for (const { member, result } of responses) {
      const isComparable = typeof result !== 'string' && result.compactRevision === own.compactRevision
      if (isComparable || result === 'notCompacted') {
        const hash = isComparable ? result.hash : 'notCompacted'
        holders.add(hash, member.id)
        if (hash !== own.hash) this.#differing.set(member.id, revision)
        else if (revision >= (this.#differing.get(member.id) ?? 0)) this.#differing.delete(member.id)
        continue
      }
      skipped.push(hexId(member.id))
      logger[isGated ? 'warn' : 'debug']("Skipped peer's hash", {
        'number-of-peers': peers.length,
        'leader-id': hexId(memberId),
        'peer-id': hexId(member.id),
        reason:
          typeof result === 'string' ? 'no response' : "the peer's CompactRevision doesn't match leader's",
        detail: 'a peer has no comparable compaction hash',
      })
    }
    if (holders.size > 1) return this.#report(own, holders, peers.length + 1)
    const fields = {
      'number-of-peers-checked': peers.length - skipped.length,
      'number-of-peers': peers.length,
      revision,
    }
    if (skipped.length === 0) {
      metrics.mvcc.hashChecks.compaction.match++
      logger.info('successfully checked hash on whole cluster', fields)
      this.#doneRevision = revision
      return []
    }
    if (isGated || revision > this.#triedRevision) {
      metrics.mvcc.hashChecks.compaction.incomplete++
      const text = 'skipped revision in compaction hash check; was not able to check all peers'
      logger[isGated ? 'warn' : 'info'](text, { ...fields, 'skipped-peer-ids': skipped })
    }
    return undefined
  }

  readonly #hasCompacted = async (revision: number): Promise<boolean> => {
    const { store, loop } = this.#parts
    if (store.compactedRevision < revision) await loop.catchUp()
    return store.compactedRevision >= revision
  }

  #report(own: HashKvResult, holders: Holders, memberCount: number): readonly bigint[] {
    const { memberId, metrics, logger } = this.#parts
    const leader = { 'leader-id': hexId(memberId), 'leader-revision': own.revision }
    const majority = holders.majorityOf(memberCount)
    const others = [...holders].filter(([, ids]) => ids !== majority)
    const suspects = others.flatMap(([, ids]) => ids)
    this.#note(own.revision, suspects, [...suspects, ...(majority ?? [])])
    metrics.mvcc.hashChecks.compaction.mismatch++
    if (majority === undefined)
      logger.error(
        'Detected compaction hash mismatch but cannot identify the corrupted members, so intentionally set the memberID as 0',
        {
          ...leader,
          detail:
            'Detected compaction hash mismatch; no hash has a majority, so the corrupt member is unknown',
        },
      )
    for (const [hash, ids] of others)
      logger.error('Detected compaction hash mismatch', {
        ...leader,
        'leader-compact-revision': own.compactRevision,
        'leader-hash': own.hash,
        'peer-ids': ids.map(hexId),
        ...(hash === 'notCompacted' ? { reason: 'the compaction failed on these members' } : { hash }),
        advice: ADVICE,
      })
    return majority === undefined ? [UNKNOWN_MEMBER] : suspects
  }

  /** A member of the previous mismatch that could not be compared this time, as after its restart, may still differ. */
  #note(revision: number, suspects: readonly bigint[], compared: readonly bigint[]): void {
    const earlier =
      this.#mismatch?.memberIds.filter((id) => this.#differing.has(id) && !compared.includes(id)) ?? []
    this.#mismatch = { revision, memberIds: [...suspects, ...earlier] }
  }
}
