import type { Member } from '../members/member.ts'
import type { LogPosition } from '../log/stored-log.ts'
import { type Memberships, type VoterSet, membershipsOf } from './memberships.ts'
import type { LogHistory, Survey, SurveyedDatabase, SurveyedLog } from './survey.ts'

/** The latest state that can be recovered from some data directories of a cluster that has lost its quorum. */
export interface RecoveryPlan extends Memberships {
  readonly from: Survey
  /** The directory whose WAL is used; undefined if no WAL continues from `database`. */
  readonly log: Survey | undefined
  /** The directory whose database is used; undefined if the WAL starts at the first entry. */
  readonly database: Survey | undefined
  /** The last entry of the recovered state. */
  readonly last: LogPosition
  /**
   * The member whose name and URLs the new cluster starts with: that of `from`, or any voter if that one is unknown or
   * has been removed. Undefined if the membership is unknown.
   */
  readonly survivor: Member | undefined
  /** For the first of `voterSets` that has too few logs, or else for the latest voters. */
  readonly certainty: Certainty
}

/** Whether the state includes every acknowledged write. Each such write is in the WALs of a quorum. */
export interface Certainty extends Omit<VoterSet, 'ids'> {
  /** 0 if the membership is unknown. */
  readonly voters: number
  /** The number of intact voter WALs needed to intersect every quorum. */
  readonly needed: number
  /** The number of intact voter WALs that are not ahead of the state. */
  readonly whole: number
  /** The most advanced directory whose WAL is ahead of the state but unusable, because no database precedes it. */
  readonly unused: Survey | undefined
}

/**
 * Finds the latest recoverable state. A corrupt database is replaced by another member's if the WAL continues from
 * it.
 *
 * @throws Error if the directories belong to different clusters, or none is usable
 */
export function planRecovery(surveys: readonly Survey[]): RecoveryPlan {
  requireOneCluster(surveys)
  const best = surveys
    .flatMap((survey) => statesOf(survey, surveys))
    .reduce<State | undefined>(newer, undefined)
  if (best === undefined) {
    const faults = surveys.flatMap((survey) => survey.faults.map((fault) => `\ncorrupt: ${fault}`))
    throw new Error(`none of the directories has a log or a database that can be used${faults.join('')}`)
  }
  const databases = surveys.flatMap(({ database }) => database ?? [])
  const newest = databases.toSorted((a, b) => b.applied.index - a.applied.index)[0]
  const { members: unsorted, voterSets } = membershipsOf(newest, historyUpTo(best.last, surveys))
  const members = unsorted.toSorted((a, b) => (a.name < b.name ? -1 : 1))
  const certainties = voterSets.map((voters) => certaintyOf(surveys, voters, best.last))
  const { log } = best.from
  return {
    ...best,
    members,
    voterSets,
    survivor: members.find(({ id }) => id === log?.memberId) ?? members.find(({ isLearner }) => !isLearner),
    certainty: certainties.find(({ whole, needed }) => whole < Math.max(needed, 1)) ?? certainties[0]!,
  }
}

type State = Pick<RecoveryPlan, 'from' | 'log' | 'database' | 'last'>

/** Returns the states that a directory can provide, simplest first. */
function statesOf(survey: Survey, all: readonly Survey[]): State[] {
  const { log, database } = survey
  const states: State[] = []
  if (log !== undefined) {
    const base = [survey, ...all].find((other) => continuesFrom(log, other.database))
    if (base !== undefined || log.snapshot.index === 0)
      states.push({ from: survey, log: survey, database: base, last: log.last })
  }
  if (database !== undefined) {
    const { index, term } = database.applied
    // etcd 3.4 does not record the term.
    const terms = all.map((other) => (other.log === undefined ? 0 : termAt(other.log, index)))
    const last = { index, term: term === 0 ? Math.max(...terms) : term }
    states.push({ from: survey, log: undefined, database: survey, last })
  }
  return states
}

/** Logs with the same last entry are equal, so each may tell the earliest start or the highest commit index. */
function historyUpTo({ index, term }: LogPosition, surveys: readonly Survey[]): LogHistory | undefined {
  const histories = surveys.flatMap(({ log }) =>
    log?.last.index === index && log.last.term === term ? log.history : [],
  )
  const longest = histories.toSorted((a, b) => a.start.index - b.start.index)[0]
  return longest && { ...longest, commit: Math.max(...histories.map(({ commit }) => commit)) }
}

/** Whether the WAL continues from the database's last applied entry. */
function continuesFrom(log: SurveyedLog, database: SurveyedDatabase | undefined): boolean {
  if (database === undefined) return false
  const { index, term } = database.applied
  if (index < log.snapshot.index || index > log.last.index) return false
  return term === 0 || term === termAt(log, index)
}

/** Returns the term at `index`: that of the last entry if the log ends earlier, and 0 if it starts later. */
function termAt({ snapshot, terms }: SurveyedLog, index: number): number {
  if (index < snapshot.index) return 0
  return (terms.findLast((first) => first.index <= index) ?? snapshot).term
}

/** Prefers `a` if neither is ahead, unless only `b` has its whole v2 store. */
function newer(a: State | undefined, b: State): State {
  if (a === undefined || isAhead(b.last, a.last)) return b
  return hasV2Store(b) && !hasV2Store(a) && !isAhead(a.last, b.last) ? b : a
}

/** The v2 store is in no database, only in a `.snap` file and the entries after it. */
function hasV2Store({ log }: State): boolean {
  return log !== undefined && log.lacksSnapshot !== true
}

function isAhead(a: LogPosition, b: LogPosition): boolean {
  return a.term > b.term || (a.term === b.term && a.index > b.index)
}

function requireOneCluster(surveys: readonly Survey[]): void {
  const [first, ...others] = surveys.filter(({ log }) => log !== undefined)
  const stranger = others.find(({ log }) => log?.clusterId !== first?.log?.clusterId)
  if (first === undefined || stranger === undefined) return
  throw new Error(`${first.paths.dataDir} and ${stranger.paths.dataDir} belong to different clusters`)
}

/** @param last the last entry of the state */
function certaintyOf(surveys: readonly Survey[], { ids, ...origin }: VoterSet, last: LogPosition): Certainty {
  const voters = new Set(ids)
  const whole = new Set<bigint>()
  let unused: Survey | undefined
  for (const survey of surveys) {
    const { log } = survey
    if (log === undefined) continue
    if (isAhead(log.last, unused?.log?.last ?? last)) unused = survey
    if (log.isIntact && voters.has(log.memberId) && !isAhead(log.last, last)) whole.add(log.memberId)
  }
  // A quorum has floor(n / 2) + 1 voters, so any ceil(n / 2) voters include one of them.
  return { ...origin, voters: voters.size, needed: Math.ceil(voters.size / 2), whole: whole.size, unused }
}
