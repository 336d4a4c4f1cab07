import { raftpb } from '@etcd-ts/api'
import {
  type ConfChange,
  ConfChangeType,
  type ConfState,
  type Entry,
  EntryType,
  type HardState,
} from '@etcd-ts/raft'
import { memberJson } from '../members/member.ts'

export interface LostCluster {
  readonly memberId: bigint
  readonly hardState: HardState
  /** The members in the newest snapshot; empty if there is none. */
  readonly confState: ConfState
  /** All entries after the snapshot. */
  readonly entries: readonly Entry[]
  /** Index of the last entry, or of the snapshot if there is none after it. */
  readonly lastIndex: number
}

export interface ForcedLog {
  /** Entries that overwrite the log from their first index on. */
  readonly append: readonly Entry[]
  /** Commits all entries, old and new. */
  readonly hardState: HardState
}

/** etcd's default peer URL, used if the member has to be added to its own configuration. */
const PEER_URL = 'http://localhost:2380'

type Role = 'voter' | 'learner'

/**
 * Implements `--force-new-cluster` by appending configuration changes that remove all other members. If necessary
 * this member is added first, because a cluster must always have a voter.
 *
 * All entries are kept. Those after the recorded commit index may have been acknowledged, because the commit index
 * reaches the disk later than the entries. (etcd drops them, and can lose acknowledged writes.) The one exception is
 * a removal of this member among them, which is neutralized because a removed member can never return.
 *
 * A learner is promoted. (etcd adds it again, which has no effect, and the member cannot start.)
 *
 * @throws DecodeError if an entry cannot be decoded
 */
export function forceNewCluster(lost: LostCluster): ForcedLog {
  const { memberId, hardState, confState, entries, lastIndex } = lost
  const kept = entries.map((entry) =>
    entry.index > hardState.commit && removes(entry, memberId) ? withoutEffect(entry) : entry,
  )
  const changedAt = kept.findIndex((entry, i) => entry !== entries[i])
  const append = changedAt < 0 ? [] : kept.slice(changedAt)
  const roles = rolesAfter(confState, kept, memberId)
  // A torn write can leave entries without the hard state of their term.
  const term = Math.max(hardState.term, entries.at(-1)?.term ?? 0)
  const vote = term === hardState.term ? hardState.vote : 0n
  let index = lastIndex
  const add = (type: ConfChangeType, nodeId: bigint, context?: string): void => {
    const data = raftpb.ConfChange.encode({
      id: 0n,
      type,
      nodeId,
      context: context === undefined ? undefined : Buffer.from(context),
    })
    append.push({ type: EntryType.EntryConfChange, term, index: ++index, data })
  }
  const own = roles.get(memberId)
  if (own === undefined) {
    const self = { id: memberId, peerUrls: [PEER_URL], isLearner: false, name: '', clientUrls: [] }
    add(ConfChangeType.ConfChangeAddNode, memberId, memberJson(self))
  } else if (own === 'learner') {
    add(ConfChangeType.ConfChangeAddNode, memberId, `{"id":${memberId},"peerURLs":null,"isPromote":true}`)
  }
  for (const id of [...roles.keys()].sort((a, b) => (a < b ? -1 : 1))) {
    if (id !== memberId) add(ConfChangeType.ConfChangeRemoveNode, id)
  }
  return { append, hardState: { term, vote, commit: index } }
}

function removes(entry: Entry, memberId: bigint): boolean {
  const change = confChangeOf(entry)
  return change?.type === ConfChangeType.ConfChangeRemoveNode && change.nodeId === memberId
}

function confChangeOf({ type, data }: Entry): ConfChange | undefined {
  return type === EntryType.EntryConfChange ? raftpb.ConfChange.decode(data ?? new Uint8Array()) : undefined
}

function withoutEffect({ term, index }: Entry): Entry {
  return { type: EntryType.EntryNormal, term, index, data: undefined }
}

/**
 * Returns every member that may remain after `entries`. The removal of the last voter is rejected when it is applied, so a removal
 * counts only while `memberId` is a voter. Removing a member twice has no effect.
 */
function rolesAfter(confState: ConfState, entries: readonly Entry[], memberId: bigint): Map<bigint, Role> {
  const roles = new Map<bigint, Role>()
  for (const id of confState.voters) roles.set(id, 'voter')
  for (const id of confState.learners) roles.set(id, 'learner')
  for (const { type, nodeId } of entries.flatMap((entry) => confChangeOf(entry) ?? [])) {
    if (type === ConfChangeType.ConfChangeAddNode) roles.set(nodeId, 'voter')
    else if (type === ConfChangeType.ConfChangeAddLearnerNode) roles.set(nodeId, 'learner')
    else if (type === ConfChangeType.ConfChangeRemoveNode && roles.get(memberId) === 'voter')
      roles.delete(nodeId)
  }
  return roles
}
