/**
 * Which voters may have committed entries that a recovered state lacks.
 *
 * Consider the first such commit. Its leader has applied only entries of the state, so its voters are those before or
 * after one of the state's configuration changes. A change takes effect when it is applied, so the voters before it can
 * go on committing later entries, also in later terms. They are ruled out only once the change is *settled*:
 *
 * - a later change is committed, which a leader appends only after it has applied this one; or
 * - `CHANGE_OVERRUN_MAX` later entries are committed.
 *
 * @see docs/internals/decisions/0020-recovery.md
 */
import { raftpb } from '@etcd-ts/api'
import { CHANGE_OVERRUN_MAX, NONE } from '@etcd-ts/raft'
import { type Member, isPromotion, parseMember } from '../members/member.ts'
import type { LogHistory, SurveyedDatabase } from './survey.ts'

/** Voters of which any quorum may have acknowledged writes. */
export interface VoterSet {
  readonly ids: readonly bigint[]
  /** The index of the change that replaced them. Undefined for the latest voters. */
  readonly changeIndex?: number
  /** Set if a snapshot at `changeIndex` may hide that change. `ids` then has `NONE` for the voter that is unknown. */
  readonly isHidden?: boolean
}

export interface Memberships {
  /** As of the end of the state. Empty if no directory records any. */
  readonly members: readonly Member[]
  /** The latest voters, and then those before each change that is not settled. At most three. */
  readonly voterSets: readonly VoterSet[]
}

/** The term of the bootstrap entries. No write is acknowledged between them. */
const FOUNDING_TERM = 1

/**
 * @param newest the database that has applied the most entries
 * @param log the history of the state's WAL, if it has one
 */
export function membershipsOf(
  newest: SurveyedDatabase | undefined,
  log: LogHistory | undefined,
): Memberships {
  const history = log ?? hiddenHistory(newest!)
  const members = membersAtEnd(newest, history)
  return { members, voterSets: voterSetsOf(history, members, newest?.applied.index ?? 0) }
}

/** A database without a WAL hides every change, like a snapshot. */
function hiddenHistory({ applied, members }: SurveyedDatabase): LogHistory {
  return {
    start: applied,
    confState: { voters: votersIn(members), learners: [] },
    changes: [],
    commit: applied.index,
  }
}

/** The database of etcd 3.4 can have changes beyond its consistent index. Repeating those leads to the same members. */
function membersAtEnd(database: SurveyedDatabase | undefined, history: LogHistory): Member[] {
  const { voters, learners } = history.confState
  const members =
    database === undefined
      ? membersAtStart(history)
      : new Map(database.members.map((member) => [member.id, member]))
  // etcd 3.4 and 3.5 can leave the rows of former members, whose URLs are free.
  const logged = new Set([...voters, ...learners])
  for (const entry of history.changes) {
    const change = changeOf(entry)
    logged.add(change.id)
    if (entry.index <= (database?.applied.index ?? 0)) continue
    const urls = 'member' in change ? change.member.peerUrls : []
    const isUrlTaken = members
      .values()
      .some(
        ({ id, peerUrls }) =>
          id !== change.id && logged.has(id) && peerUrls.some((url) => urls.includes(url)),
      )
    if (!isUrlTaken) apply(members, change)
  }
  return [...members.values()]
}

/**
 * Replays the log on the snapshot's configuration. A database cannot serve as a start, because its consistent index
 * may not say which changes it has.
 *
 * @param latest the members at the end of the log
 */
function voterSetsOf(history: LogHistory, latest: readonly Member[], applied: number): VoterSet[] {
  const { start, changes, commit } = history
  const members = membersAtStart(history)
  const voters = (): bigint[] => votersIn([...members.values()])
  const rejected = rejectedAdditions(changes, latest)
  const earlier: Array<VoterSet & { readonly changeIndex: number }> = []
  // Half of these are a majority of the known voters, which intersects every quorum from before any single change.
  if (start.index > 0 && start.term !== FOUNDING_TERM)
    earlier.push({ ids: [...voters(), NONE], changeIndex: start.index, isHidden: true })
  for (const entry of changes) {
    if (entry.term > FOUNDING_TERM) earlier.push({ ids: voters(), changeIndex: entry.index })
    if (!rejected.has(entry)) apply(members, changeOf(entry))
  }

  // All changes but the last are committed.
  const committed = Math.max(commit, applied, changes.at(-2)?.index ?? 0)
  const unsettled = earlier.filter(
    ({ changeIndex }, i) =>
      committed < Math.min(earlier[i + 1]?.changeIndex ?? Infinity, changeIndex + CHANGE_OVERRUN_MAX),
  )
  return [{ ids: voters() }, ...unsettled.toReversed()]
}

/** An addition was rejected if its member is neither among the `latest` nor removed later, or if it had to be repeated. */
function rejectedAdditions(changes: readonly raftpb.Entry[], latest: readonly Member[]): Set<raftpb.Entry> {
  const rejected = new Set<raftpb.Entry>()
  const added = new Set(latest.map(({ id }) => id))
  for (const entry of changes.toReversed()) {
    const { kind, id } = changeOf(entry)
    if (kind === 'remove') added.add(id)
    else if (kind === 'add' && !added.delete(id) && entry.term > FOUNDING_TERM) rejected.add(entry)
  }
  return rejected
}

function membersAtStart({ confState: { voters, learners } }: LogHistory): Map<bigint, Member> {
  return new Map(
    [...voters, ...learners].map((id) => [
      id,
      { id, name: '', peerUrls: [], clientUrls: [], isLearner: !voters.includes(id) },
    ]),
  )
}

function votersIn(members: readonly Member[]): bigint[] {
  return members.flatMap(({ id, isLearner }) => (isLearner ? [] : id))
}

type Change =
  | { readonly kind: 'add' | 'update'; readonly id: bigint; readonly member: Member }
  | { readonly kind: 'remove' | 'promote' | 'none'; readonly id: bigint }

function changeOf({ data }: raftpb.Entry): Change {
  if (data === undefined) return { kind: 'none', id: NONE }
  const { type, nodeId: id, context } = raftpb.ConfChange.decode(data)
  if (type === raftpb.ConfChangeType.ConfChangeRemoveNode) return { kind: 'remove', id }
  const text = Buffer.from(context ?? []).toString('utf8')
  if (type === raftpb.ConfChangeType.ConfChangeUpdateNode)
    return { kind: 'update', id, member: parseMember(text) }
  return isPromotion(text) ? { kind: 'promote', id } : { kind: 'add', id, member: parseMember(text) }
}

/** Ignores a change that does not fit the IDs or roles, as a member does. */
function apply(members: Map<bigint, Member>, change: Change): void {
  const { id } = change
  const known = members.get(id)
  if (known === undefined) {
    if (change.kind === 'add') members.set(id, change.member)
  } else if (change.kind === 'remove') {
    if (votersIn([...members.values()]).some((voter) => voter !== id)) members.delete(id)
  } else if (change.kind === 'update') {
    members.set(id, { ...known, peerUrls: change.member.peerUrls })
  } else if (change.kind === 'promote') {
    members.set(id, { ...known, isLearner: false })
  }
}
