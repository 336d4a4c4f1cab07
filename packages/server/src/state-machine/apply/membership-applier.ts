import { ApiError, formatJson, hexId, parseJson, parseVersion, raftpb } from '@etcd-ts/api'
import type { Backend } from '@etcd-ts/backend'
import {
  type Member,
  type MemberAttributes,
  confStateJson,
  isPromotion,
  jsonFields,
  memberJson,
  parseMember,
  writeClusterState,
} from '@etcd-ts/data-dir'
import type { ConfState } from '@etcd-ts/raft'
import type { Logger } from '../../common/log/index.ts'
import {
  type Cluster,
  type DowngradeInfo,
  type MembershipChange,
  rejectionErrors,
} from '../../consensus/membership/cluster.ts'
import {
  type StoredRole,
  learnersMaxOf,
  wasLearnerAccepted,
} from '../../consensus/membership/learner-limit.ts'
import type { Removal } from '../../consensus/membership/removal.ts'
import type { ClusterVersionMonitor, VersionGate } from '../../consensus/membership/cluster-version.ts'
import type { StorageVersion } from '../../consensus/membership/storage-version.ts'
import { isDowngrade, supportsClusterVersion } from '../../common/compat/supported-versions.ts'
import { shortVersion } from '../../common/compat/version.ts'
import { InvalidEntry } from '../../consensus/raft/invalid-entry.ts'
import type { RaftLoop } from '../../consensus/raft/raft-loop.ts'
import type { PeerTransport } from '../../consensus/raft/transport.ts'

export interface MembershipApplierParts {
  readonly memberId: bigint
  readonly cluster: Cluster
  readonly backend: Backend
  /** This server's version, `X.Y.Z`. */
  readonly serverVersion: string
  /** The limit that members of etcd are assumed to have. See `learner-limit.ts`. */
  readonly etcdLearnersMax: number
  readonly loop: Pick<RaftLoop, 'lastIndex' | 'logEntries'>
  readonly versionGate: Pick<VersionGate, 'set'>
  readonly versionMonitor: Pick<ClusterVersionMonitor, 'checkNow'>
  readonly storageVersion: Pick<StorageVersion, 'update' | 'updateAfterSnapshot'>
  /** Also updated during replay, so that the set of peers follows the changes since the snapshot. */
  readonly transport: Pick<PeerTransport, 'addPeer' | 'updatePeer' | 'removePeer'>
  readonly removal: Pick<Removal, 'applied'>
  readonly logger: Logger
}

/** Where an entry is in the log. `isNew` unless the backend has already applied it. */
interface LogPlace {
  readonly index: number
  readonly isNew: boolean
}

const DOWNGRADE_KEY = Buffer.from('downgrade')

/**
 * Applies membership and version changes. Memory and the v2 store are always updated. The backend is updated only if
 * the entry is beyond its consistent index (`isNew`).
 */
export class MembershipApplier {
  readonly #parts: MembershipApplierParts

  /** @throws Error if this release is incompatible with the cluster version */
  constructor(parts: MembershipApplierParts) {
    this.#parts = parts
    this.#recoverVersions()
  }

  /** Call after the cluster and the backend have been restored from a snapshot. @throws Error like the constructor */
  restored(): void {
    this.#recoverVersions()
    this.storeAll()
    this.#parts.storageVersion.update()
  }

  /**
   * Makes the backend's membership and cluster version equal to those in memory. etcd 3.4 and 3.5 can leave stale rows,
   * which later releases would trust. Call only when no entry remains to be replayed.
   */
  storeAll(): void {
    const { cluster, backend } = this.#parts
    const { version } = cluster
    writeClusterState(backend, { members: cluster.members(), removed: cluster.removedIds(), version })
  }

  /** Validates a committed change against the current configuration. @returns the error if it must not take effect */
  validate(confChange: raftpb.ConfChange, { voters }: ConfState, place: LogPlace): ApiError | undefined {
    const { cluster, logger } = this.#parts
    const change = membershipChangeOf(confChange)
    // Concurrent removals can each pass the check before they are proposed. Raft cannot apply a change that leaves no
    // voter, and would fail on the same entry after every restart.
    const removesLastVoter = change.kind === 'remove' && voters.length === 1 && voters[0] === change.id
    let rejected: keyof typeof confChangeError | undefined = cluster.validate(change)
    if (removesLastVoter) rejected ??= 'lastVoter'
    if (change.kind === 'add' && change.member.isLearner && !this.#acceptsLearner(confChange, place))
      rejected ??= 'tooManyLearners'
    if (rejected === undefined) return undefined
    logger.warn('rejected a committed membership change', {
      'cluster-id': hexId(cluster.id),
      'member-id': hexId(confChange.nodeId),
      reason: rejected,
    })
    return new ApiError(confChangeError[rejected])
  }

  #acceptsLearner(confChange: raftpb.ConfChange, { index, isNew }: LogPlace): boolean {
    const { cluster, loop, etcdLearnersMax } = this.#parts
    const learnersMax = learnersMaxOf(confChange) ?? (isNew ? etcdLearnersMax : undefined)
    if (learnersMax !== undefined) return cluster.learnerCount() < learnersMax
    // The limit may have been different when the entry was first applied, and the backend has the outcome.
    const id = confChange.nodeId
    return wasLearnerAccepted(id, this.#storedRole(id), loop.logEntries(index + 1, loop.lastIndex))
  }

  #storedRole(id: bigint): StoredRole {
    const { backend } = this.#parts
    const key = Buffer.from(hexId(id))
    if (backend.get('members_removed', key) !== undefined) return 'removed'
    const row = backend.get('members', key)
    return row && (parseMember(Buffer.from(row).toString()).isLearner ? 'learner' : 'voter')
  }

  /** Applies a change that has passed `validate`. */
  change(confChange: raftpb.ConfChange, isNew: boolean): void {
    const { cluster, memberId, transport, removal } = this.#parts
    const change = membershipChangeOf(confChange)
    const id = confChange.nodeId
    const before = cluster.member(id)
    cluster.apply(change)
    if (isNew) this.#storeMember(id)
    this.#logChange(change, id, before)
    const member = cluster.member(id)
    if (member === undefined) {
      if (id === memberId) removal.applied()
      else transport.removePeer(id)
    } else if (id !== memberId) {
      if (change.kind === 'add') transport.addPeer(id, member.peerUrls)
      else if (change.kind === 'update') transport.updatePeer(id, member.peerUrls)
    }
  }

  /** Applies the name and client URLs that a member has published. @throws Error if the member never existed */
  attributes(id: bigint, attributes: MemberAttributes, isNew: boolean): void {
    const { cluster, logger } = this.#parts
    if (cluster.member(id) === undefined && !cluster.isRemoved(id))
      throw new InvalidEntry(`refers to unknown member ${hexId(id)}`)
    const member = cluster.applyAttributes(id, attributes)
    if (member === undefined) {
      logger.warn('skipped attributes update of removed member', {
        'cluster-id': hexId(cluster.id),
        'updated-peer-id': hexId(id),
      })
    } else if (isNew) {
      this.#storeMember(id)
    }
  }

  /** Applies a cluster version. @throws Error if it is invalid or incompatible with this release */
  version(version: string, isNew: boolean): void {
    const { cluster, backend, logger, versionGate, storageVersion, memberId } = this.#parts
    if (parseVersion(version) === undefined)
      throw new InvalidEntry(`is invalid (${version} is not a version)`)
    const hasFallen = isDowngrade({ from: cluster.version, to: version })
    const ids = { 'cluster-id': hexId(cluster.id), 'local-member-id': hexId(memberId) }
    if (cluster.version === undefined)
      logger.info('set initial cluster version', { ...ids, 'cluster-version': shortVersion(version) })
    else {
      logger.info('updated cluster version', {
        ...ids,
        from: shortVersion(cluster.version),
        to: shortVersion(version),
      })
    }
    this.#checkVersions(version)
    cluster.applyVersion(version)
    if (isNew) backend.put('cluster', Buffer.from('clusterVersion'), Buffer.from(version))
    versionGate.set(version)
    if (hasFallen) storageVersion.updateAfterSnapshot()
    else storageVersion.update()
  }

  downgrade(info: DowngradeInfo, isNew: boolean): void {
    const { cluster, backend, versionMonitor, storageVersion } = this.#parts
    cluster.downgrade = info
    if (isNew) backend.put('cluster', DOWNGRADE_KEY, Buffer.from(downgradeJson(info)))
    versionMonitor.checkNow()
    // etcd 3.4 would panic when it replays this entry.
    if (!cluster.rules.hasClusterEntries) storageVersion.updateAfterSnapshot()
  }

  storeConfState(state: ConfState): void {
    this.#parts.backend.put('meta', Buffer.from('confState'), Buffer.from(confStateJson(state)))
  }

  #recoverVersions(): void {
    const { cluster, backend } = this.#parts
    const row = backend.get('cluster', DOWNGRADE_KEY)
    cluster.downgrade =
      row === undefined
        ? { enabled: false, targetVersion: '' }
        : parseDowngrade(Buffer.from(row).toString('utf8'))
    this.#checkVersions(cluster.version)
  }

  /**
   * Throws if this release is incompatible with the cluster version, so that the member stops before it can diverge.
   */
  #checkVersions(clusterVersion: string | undefined): void {
    const { serverVersion } = this.#parts
    if (supportsClusterVersion(serverVersion, clusterVersion)) return
    throw new Error(
      `invalid downgrade; server version is lower than determined cluster version (current-server-version ${serverVersion}, determined-cluster-version ${shortVersion(clusterVersion ?? '')})`,
    )
  }

  #storeMember(id: bigint): void {
    const { cluster, backend } = this.#parts
    const key = Buffer.from(hexId(id))
    const member = cluster.member(id)
    if (member !== undefined) {
      backend.put('members', key, Buffer.from(memberJson(member)))
      return
    }
    backend.delete('members', key)
    backend.put('members_removed', key, Buffer.from('removed'))
  }

  #logChange(change: MembershipChange, id: bigint, before: Member | undefined): void {
    const { cluster, logger, memberId } = this.#parts
    const fields = { 'cluster-id': hexId(cluster.id), 'local-member-id': hexId(memberId) }
    switch (change.kind) {
      case 'add':
        logger.info('added member', {
          ...fields,
          'added-peer-id': hexId(id),
          'added-peer-peer-urls': change.member.peerUrls,
          'added-peer-is-learner': change.member.isLearner,
        })
        return
      case 'promote':
        logger.info('promote member', { ...fields, 'promoted-member-id': hexId(id) })
        return
      case 'update':
        logger.info('updated member', {
          ...fields,
          'updated-remote-peer-id': hexId(id),
          'updated-remote-peer-urls': change.peerUrls,
        })
        return
      case 'remove':
        logger.info('removed member', {
          ...fields,
          'removed-remote-peer-id': hexId(id),
          'removed-remote-peer-urls': before?.peerUrls ?? [],
        })
    }
  }
}

const confChangeError = {
  ...rejectionErrors,
  tooManyLearners: 'tooManyLearners',
  lastVoter: 'memberNotEnoughStarted',
} as const

/** @throws Error if `data` is not a change that etcd would write */
export function decodeConfChange(data: Uint8Array): raftpb.ConfChange {
  const confChange = raftpb.ConfChange.decode(data)
  membershipChangeOf(confChange)
  return confChange
}

/** @throws Error if the change is not one that etcd would write */
export function membershipChangeOf(confChange: raftpb.ConfChange): MembershipChange {
  const context = Buffer.from(confChange.context ?? new Uint8Array()).toString('utf8')
  const { ConfChangeType } = raftpb
  switch (confChange.type) {
    case ConfChangeType.ConfChangeAddNode:
    case ConfChangeType.ConfChangeAddLearnerNode:
      if (isPromotion(context)) return { kind: 'promote', id: confChange.nodeId }
      return { kind: 'add', member: contextMember(context, confChange.nodeId) }
    case ConfChangeType.ConfChangeRemoveNode:
      return { kind: 'remove', id: confChange.nodeId }
    case ConfChangeType.ConfChangeUpdateNode: {
      const { peerUrls } = contextMember(context, confChange.nodeId)
      return { kind: 'update', id: confChange.nodeId, peerUrls }
    }
    default:
      throw new Error(`unknown configuration change type ${String(confChange.type)}`)
  }
}

function contextMember(context: string, nodeId: bigint): Member {
  const member = parseMember(context)
  if (member.id !== nodeId)
    throw new Error(
      `configuration change for member ${hexId(nodeId)} has the context of member ${hexId(member.id)}`,
    )
  return member
}

/** The value of the key `downgrade` in the `cluster` bucket. */
function downgradeJson({ enabled, targetVersion }: DowngradeInfo): string {
  return `{"target-version":${formatJson(targetVersion)},"enabled":${enabled}}`
}

function parseDowngrade(text: string): DowngradeInfo {
  const { enabled, 'target-version': targetVersion } = jsonFields(parseJson(text))
  return {
    enabled: enabled === true,
    targetVersion: typeof targetVersion === 'string' ? targetVersion : '',
  }
}
