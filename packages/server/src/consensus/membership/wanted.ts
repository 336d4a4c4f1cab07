/**
 * Records which names `etcdctl member leave` has told to leave, and which are wanted again. The cluster has to remember that,
 * because the member may lose its files. The records stand beside the membership in the v2 store, which etcd
 * replicates too, and which a recovery keeps, but the restore of a snapshot does not.
 */
import { createHash } from 'node:crypto'
import { type etcdserverpb, hexId } from '@etcd-ts/api'
import { SKIPPED_REVISIONS } from '@etcd-ts/data-dir'
import type { MvccStore } from '@etcd-ts/mvcc'
import { V2Error, type V2Store } from '@etcd-ts/v2store'
import type { ServerConfig } from '../../common/config/index.ts'
import type { Proposer } from '../raft/proposer.ts'
import type { RaftLoop } from '../raft/raft-loop.ts'
import { type Cluster, REMOVED } from './cluster.ts'
import type { PeerReleases } from './peer-releases.ts'

const WANTED = '/0/wanted'

/** Whether an `auto` member of this name may join the cluster. `etcdctl member leave` records that it may not. */
export interface Wanted {
  readonly isWanted: boolean
  /** Of two members' records, the one with the higher index is current. */
  readonly index: number
}

export interface WantedParts {
  readonly cluster: Cluster
  readonly peerReleases: Pick<PeerReleases, 'withoutV2'>
  readonly config: Pick<ServerConfig, 'initialClusterState'>
  readonly store: Pick<MvccStore, 'revision'>
  readonly loop: Pick<RaftLoop, 'catchUp'>
  readonly v2Admission: Pick<Proposer, 'v2'>
}

/** Stands for any text in a header or a path. */
export function digestOf(text: string): string {
  return createHash('sha256').update(text).digest('hex')
}

export function wasToldToLeave(v2: V2Store, name: string): boolean {
  return v2.hasEntries(WANTED) && v2.fileAt(`${WANTED}/${digestOf(name)}`)?.value === 'false'
}

/** @param id a later removal of this identity overrules the record @returns undefined if the name has none */
export function wantedOf(
  { cluster, peerReleases }: Pick<WantedParts, 'cluster' | 'peerReleases'>,
  nameDigest: string,
  id?: bigint,
): Wanted | undefined {
  const { v2 } = cluster
  // Nobody could change the records.
  if (cluster.members().some((member) => peerReleases.withoutV2(member.id) !== undefined)) return undefined
  const record = v2.hasEntries(WANTED) ? v2.fileAt(`${WANTED}/${nameDigest}`) : undefined
  if (record === undefined) return undefined
  const removedIndex =
    id === undefined ? 0 : (v2.fileAt(`${REMOVED}/${hexId(id)}`)?.modifiedIndex ?? Infinity)
  return {
    isWanted: record.value === 'true' && record.modifiedIndex > removedIndex,
    index: record.modifiedIndex,
  }
}

/** @returns whether the cluster keeps such records @throws ApiError like a proposal */
export async function setWanted(parts: WantedParts, name: string, isWanted: boolean): Promise<boolean> {
  const { cluster, config, loop, v2Admission } = parts
  await loop.catchUp()
  if (config.initialClusterState !== 'auto' && !cluster.v2.hasEntries(WANTED)) return false
  // A restored cluster does not know whom its predecessor has removed. A wrong guess only writes a needless record.
  const hasRemovals = cluster.removedIds().length > 0 || parts.store.revision >= SKIPPED_REVISIONS
  const mayBeRemoved = hasRemovals && cluster.members().every((each) => each.name !== name)
  if (isWanted && !mayBeRemoved && wantedOf(parts, digestOf(name))?.isWanted !== false) return true
  const put: etcdserverpb.RequestInit = {
    Method: 'PUT',
    Path: `${WANTED}/${digestOf(name)}`,
    Val: String(isWanted),
  }
  try {
    await v2Admission.v2(put)
    return true
  } catch (error) {
    if (error instanceof V2Error) return false
    throw error
  }
}
