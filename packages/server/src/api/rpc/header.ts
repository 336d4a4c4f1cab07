import { type etcdserverpb, sizeOfVarint, sizeOfVarint64, writeVarint, writeVarint64 } from '@etcd-ts/api'
import type { MvccStore } from '@etcd-ts/mvcc'
import type { Cluster } from '../../consensus/membership/cluster.ts'
import type { RaftLoop } from '../../consensus/raft/raft-loop.ts'

export interface HeaderSource {
  readonly memberId: bigint
  readonly cluster: Pick<Cluster, 'id'>
  readonly loop: Pick<RaftLoop, 'term'>
  readonly store: Pick<MvccStore, 'revision'>
}

/** @param revision at which the request took effect. The default is correct only with no await in between */
export function fullHeader(
  source: HeaderSource,
  revision = source.store.revision,
): etcdserverpb.ResponseHeader {
  return { ...memberHeader(source), revision }
}

/** Returns a header without a revision, as membership responses have. */
export function memberHeader(source: HeaderSource): etcdserverpb.ResponseHeader {
  return {
    clusterId: source.cluster.id,
    memberId: source.memberId,
    revision: 0,
    raftTerm: source.loop.term,
  }
}

const HEADER_TAG = 0x0a
const CLUSTER_ID_TAG = 0x08
const MEMBER_ID_TAG = 0x10
const REVISION_TAG = 0x18
const RAFT_TERM_TAG = 0x20

function idSize(id: bigint): number {
  return id === 0n ? 0 : 1 + sizeOfVarint64(id)
}

function numberSize(value: number): number {
  return value === 0 ? 0 : 1 + sizeOfVarint(value)
}

function writeId(out: Uint8Array, at: number, tag: number, id: bigint): number {
  if (id === 0n) return at
  out[at] = tag
  return writeVarint64(out, at + 1, id)
}

function writeNumber(out: Uint8Array, at: number, tag: number, value: number): number {
  if (value === 0) return at
  out[at] = tag
  return writeVarint(out, at + 1, value)
}

/** Writes the first field of every response: `0a len`, cluster_id, member_id, revision, raft_term. */
export class HeaderWriter {
  /** `cluster_id` and `member_id`, which are the same in every header. */
  readonly #identity: Uint8Array

  constructor(clusterId: bigint, memberId: bigint) {
    this.#identity = new Uint8Array(idSize(clusterId) + idSize(memberId))
    const at = writeId(this.#identity, 0, CLUSTER_ID_TAG, clusterId)
    writeId(this.#identity, at, MEMBER_ID_TAG, memberId)
  }

  size(revision: number, term: number): number {
    return 2 + this.#identity.length + numberSize(revision) + numberSize(term)
  }

  /** @returns the next offset */
  write(out: Uint8Array, at: number, revision: number, term: number): number {
    out[at++] = HEADER_TAG
    out[at++] = this.size(revision, term) - 2 // below 128: two ids, two numbers
    const identity = this.#identity
    for (let i = 0; i < identity.length; i++) out[at++] = identity[i]!
    at = writeNumber(out, at, REVISION_TAG, revision)
    return writeNumber(out, at, RAFT_TERM_TAG, term)
  }
}
