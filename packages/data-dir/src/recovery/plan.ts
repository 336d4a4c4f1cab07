import type { Member } from '../members/member.ts'
import type { LogPlace } from '../log/stored-log.ts'
import { type Membership, membershipsOf } from './memberships.ts'
import type { Survey, SurveyedDatabase, SurveyedLog } from './survey.ts'

/** The newest state that can be had from some data directories of a cluster that has lost its quorum. */
export interface RecoveryPlan {
  /** The directory that is ahead of the others. */
  readonly from: Survey
  /** The directory whose log is used; undefined if none goes on from `database`. */
  readonly log: Survey | undefined
  /** The directory whose database is used; undefined if the log begins with the first entry. */
  readonly database: Survey | undefined
  /** The last entry of the state. */
  readonly last: LogPlace
  /** The members of the old cluster, as the state knows them. */
  readonly members: readonly Member[]
  /** The one that goes on; undefined if no directory tells. */
  readonly survivor: Member | undefined
  readonly certainty: Certainty
}

/** Whether all writes that were acknowledged are there: each of them is in the logs of a majority. */
export interface Certainty {
  /** Members with a vote; 0 if they are not known. */
  readonly voters: number
  /** How many of their logs must be whole, so that each majority has one of them. */
  readonly needed: number
  /** Logs that are whole, and that the state has caught up with. */
  readonly whole: number
  /** The directory with the newest log that is ahead of the state, for lack of a database from which it goes on. */
  readonly unused: Survey | undefined
}

/**
 * Finds the newest state. A damaged database is replaced by that of another member, from which the log goes on.
 *
 * @throws Error if the directories are of different clusters, or nothing in them can be used
 */
export function planRecovery(surveys: readonly Survey[]): RecoveryPlan {
  refuseStrangers(surveys)
  const best = surveys
    .flatMap((survey) => statesOf(survey, surveys))
    .reduce<State | undefined>(newer, undefined)
  if (best === undefined) {
    const faults = surveys.flatMap((survey) => survey.faults.map((fault) => `\ndamaged: ${fault}`))
    throw new Error(`none of the directories has a log or a database that can be used${faults.join('')}`)
  }
  const memberships = membershipsOf(surveys, best.log)
  const members = memberships.at(-1)!.toSorted((a, b) => (a.name < b.name ? -1 : 1))
  // Each of them may have acknowledged writes. The least certain one counts.
  const certainties = memberships.map((membership) => certaintyOf(surveys, membership, best.last))
  const { log } = best.from
  return {
    ...best,
    members,
    survivor: members.find(({ id }) => id === log?.memberId),
    certainty: certainties.findLast(({ whole, needed }) => whole < needed) ?? certainties.at(-1)!,
  }
}

type State = Pick<RecoveryPlan, 'from' | 'log' | 'database' | 'last'>

/** The states that a directory can provide, the simplest first. */
function statesOf(survey: Survey, all: readonly Survey[]): State[] {
  const { log, database } = survey
  const states: State[] = []
  if (log !== undefined) {
    const base = [survey, ...all].find((other) => goesOn(log, other.database))
    if (base !== undefined || log.snapshot.index === 0)
      states.push({ from: survey, log: survey, database: base, last: log.last })
  }
  if (database !== undefined) {
    const { index, term } = database.applied
    // Etcd 3.4 does not record the term.
    const terms = all.map((other) => (other.log === undefined ? 0 : termAt(other.log, index)))
    const last = { index, term: term === 0 ? Math.max(...terms) : term }
    states.push({ from: survey, log: undefined, database: survey, last })
  }
  return states
}

/** Whether the log goes on from the last entry of the database. */
function goesOn(log: SurveyedLog, database: SurveyedDatabase | undefined): boolean {
  if (database === undefined) return false
  const { index, term } = database.applied
  if (index < log.snapshot.index || index > log.last.index) return false
  return term === 0 || term === termAt(log, index)
}

/** The term of an entry, or of the last one if the log ends before it; 0 if the log begins after it. */
function termAt({ snapshot, terms }: SurveyedLog, index: number): number {
  if (index < snapshot.index) return 0
  return (terms.findLast((first) => first.index <= index) ?? snapshot).term
}

/** The later of two states; the first if they are equal. */
function newer(a: State | undefined, b: State): State {
  return a === undefined || isAhead(b.last, a.last) ? b : a
}

function isAhead(a: LogPlace, b: LogPlace): boolean {
  return a.term > b.term || (a.term === b.term && a.index > b.index)
}

function refuseStrangers(surveys: readonly Survey[]): void {
  const [first, ...others] = surveys.filter(({ log }) => log !== undefined)
  const stranger = others.find(({ log }) => log?.clusterId !== first?.log?.clusterId)
  if (first === undefined || stranger === undefined) return
  throw new Error(`${first.paths.dataDir} and ${stranger.paths.dataDir} are of different clusters`)
}

/** @param last the last entry of the state */
function certaintyOf(surveys: readonly Survey[], members: Membership, last: LogPlace): Certainty {
  const voters = new Set(members.filter(({ isLearner }) => !isLearner).map(({ id }) => id))
  const whole = new Set<bigint>()
  let unused: Survey | undefined
  for (const survey of surveys) {
    const { log } = survey
    if (log === undefined) continue
    if (isAhead(log.last, unused?.log?.last ?? last)) unused = survey
    if (log.isWhole && voters.has(log.memberId) && !isAhead(log.last, last)) whole.add(log.memberId)
  }
  // A majority has floor(n / 2) + 1 members, so that at most the others can lack a write.
  return { voters: voters.size, needed: Math.ceil(voters.size / 2), whole: whole.size, unused }
}
