import type { Member } from '../members/member.ts'
import type { LogPlace } from '../log/stored-log.ts'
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
  readonly whole: number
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
  const members = newestMembers(surveys)
  const { log } = best.from
  return {
    ...best,
    members,
    survivor: members.find(({ id }) => id === log?.memberId),
    certainty: certaintyOf(surveys, members),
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
    // Etcd 3.4 does not record the term. What was applied is in every later term, too.
    const highest = Math.max(0, ...all.map((other) => other.log?.last.term ?? 0))
    const last = { index, term: term === 0 ? highest : term }
    states.push({ from: survey, log: undefined, database: survey, last })
  }
  return states
}

/** Whether the log goes on from the last entry of the database. */
function goesOn({ snapshot, last, terms }: SurveyedLog, database: SurveyedDatabase | undefined): boolean {
  if (database === undefined) return false
  const { index, term } = database.applied
  if (index < snapshot.index || index > last.index) return false
  const own = terms.findLast((first) => first.index <= index) ?? snapshot
  return term === 0 || term === own.term
}

/** The later of two states; the first if they are equal. */
function newer(a: State | undefined, b: State): State {
  if (a === undefined) return b
  const byTerm = b.last.term - a.last.term
  return byTerm > 0 || (byTerm === 0 && b.last.index > a.last.index) ? b : a
}

function refuseStrangers(surveys: readonly Survey[]): void {
  const [first, ...others] = surveys.filter(({ log }) => log !== undefined)
  const stranger = others.find(({ log }) => log?.clusterId !== first?.log?.clusterId)
  if (first === undefined || stranger === undefined) return
  throw new Error(`${first.paths.dataDir} and ${stranger.paths.dataDir} are of different clusters`)
}

/** The members by their names, as the newest database knows them, or a log that has all entries. */
function newestMembers(surveys: readonly Survey[]): readonly Member[] {
  const databases = surveys.flatMap(({ database }) => database ?? [])
  const newest = databases.toSorted((a, b) => b.applied.index - a.applied.index)[0]
  const log = surveys.find((survey) => survey.log?.snapshot.index === 0)?.log
  return (newest ?? log)?.members.toSorted((a, b) => (a.name < b.name ? -1 : 1)) ?? []
}

function certaintyOf(surveys: readonly Survey[], members: readonly Member[]): Certainty {
  const voters = new Set(members.filter(({ isLearner }) => !isLearner).map(({ id }) => id))
  const whole = new Set<bigint>()
  for (const { log } of surveys)
    if (log?.isWhole === true && voters.has(log.memberId)) whole.add(log.memberId)
  // A majority has floor(n / 2) + 1 members, so that at most the others can lack a write.
  return { voters: voters.size, needed: Math.ceil(voters.size / 2), whole: whole.size }
}
