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
  const { start, confState, changes, commit } = log ?? historyOf(newest!)
  const applied = newest?.applied.index ?? 0
  const members = new Map<bigint, Member>()
  for (const id of [...confState.voters, ...confState.learners])
    members.set(id, { id, name: '', peerUrls: [], clientUrls: [], isLearner: !confState.voters.includes(id) })
  const voters = (): bigint[] => [...members.values()].flatMap(({ id, isLearner }) => (isLearner ? [] : id))

  const earlier: Array<VoterSet & { readonly changeIndex: number }> = []
  // Half of these are a majority of the known voters, which intersects every quorum from before any single change.
  if (start.index > 0 && start.term !== FOUNDING_TERM)
    earlier.push({ ids: [...voters(), NONE], changeIndex: start.index, isHidden: true })
  const replay = ({ index, term, data }: raftpb.Entry): void => {
    if (term > FOUNDING_TERM) earlier.push({ ids: voters(), changeIndex: index })
    if (data !== undefined) change(members, raftpb.ConfChange.decode(data))
  }
  changes.filter(({ index }) => index <= applied).forEach(replay)
  if (newest !== undefined) {
    members.clear()
    for (const member of newest.members) members.set(member.id, member)
  }
  changes.filter(({ index }) => index > applied).forEach(replay)

  // All changes but the last are committed.
  const committed = Math.max(commit, applied, changes.at(-2)?.index ?? 0)
  const unsettled = earlier.filter(
    ({ changeIndex }, i) =>
      committed < Math.min(earlier[i + 1]?.changeIndex ?? Infinity, changeIndex + CHANGE_OVERRUN_MAX),
  )
  return { members: [...members.values()], voterSets: [{ ids: voters() }, ...unsettled.toReversed()] }
}

/** A database without a WAL hides every change, like a snapshot. */
function historyOf({ applied, members }: SurveyedDatabase): LogHistory {
  const voters = members.flatMap(({ id, isLearner }) => (isLearner ? [] : id))
  return { start: applied, confState: { voters, learners: [] }, changes: [], commit: applied.index }
}

/** Ignores invalid changes, as a member does. */
function change(members: Map<bigint, Member>, { type, nodeId, context }: raftpb.ConfChange): void {
  const known = members.get(nodeId)
  const text = Buffer.from(context ?? []).toString('utf8')
  if (type === raftpb.ConfChangeType.ConfChangeRemoveNode) {
    const leavesVoter = [...members.values()].some(({ id, isLearner }) => id !== nodeId && !isLearner)
    if (leavesVoter) members.delete(nodeId)
  } else if (type === raftpb.ConfChangeType.ConfChangeUpdateNode) {
    if (known !== undefined) members.set(nodeId, { ...known, peerUrls: parseMember(text).peerUrls })
  } else if (isPromotion(text)) {
    if (known !== undefined) members.set(nodeId, { ...known, isLearner: false })
  } else if (known === undefined) {
    members.set(nodeId, parseMember(text))
  }
}
