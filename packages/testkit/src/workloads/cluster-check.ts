import { isDeepStrictEqual } from 'node:util'
import type { ClusterMember } from '../processes/cluster-member.ts'
import type { ClusterProcess } from '../processes/cluster-process.ts'
import { type HistoryCall, changesStore, registerOperations } from '../checkers/concurrent-history.ts'
import { eventually } from '../clients/eventually.ts'
import { finalLists, listTransactions } from '../checkers/list-history.ts'
import { checkLinearizable } from '../checkers/linearizability.ts'
import { registerSpecification } from '../checkers/register.ts'
import { type StoreRevision, checkRevisions } from '../checkers/revision-order.ts'
import { HistoryError } from '../checkers/history-error.ts'
import { readStoreRevisions } from './store-revisions.ts'
import { findAnomalies } from '../checkers/transaction-cycles.ts'
import type { Workload } from './workload.ts'

/** The time that members have to catch up and accept writes after the faults have stopped. */
const RECOVERY_MS = 120_000

const CATASTROPHES = /panic:|"level":"(panic|fatal)"|unhandled|uncaught/i

export interface CheckOptions {
  /** The workload that ran, besides single puts. */
  readonly kind: 'registers' | 'lists'
  /** Log lines of fatal errors that the test expects. */
  readonly expectedLines?: RegExp
  /**
   * Supplies the history up to a revision, for clusters that have compacted it. By default it is read from every
   * member, and must be identical.
   */
  readonly store?: (revision: number) => Promise<readonly StoreRevision[]>
}

/**
 * The final checks of a fault-injection test. All faults must have been healed, and all members must be up.
 *
 * It stops the workload. Every voter must then accept a write, and all stores must have the same state and history.
 * The recorded responses are checked twice: against the revisions, and by a search that ignores revisions (registers
 * must be linearizable, lists strictly serializable). No member may have panicked.
 *
 * @returns a summary of how much was checked
 * @throws HistoryError, or the error of a member that does not recover
 */
export async function checkCluster(
  cluster: ClusterProcess,
  workload: Workload,
  { kind, expectedLines, store }: CheckOptions,
): Promise<string> {
  await workload.stop()
  const voters: ClusterMember[] = []
  for (const member of cluster.members) {
    const status = await eventually(`the status of ${member.name}`, RECOVERY_MS, () => member.status())
    if (!status.isLearner) voters.push(member)
  }
  for (const voter of voters) await writeThrough(workload, voter)
  const { revision } = await cluster.assertEqualHashes()
  const happened = await (store === undefined ? readStores(voters, revision) : store(revision))
  for (const member of cluster.members) {
    const line = member.server.log.lines.find(
      (each) => CATASTROPHES.test(each) && expectedLines?.test(each) !== true,
    )
    if (line !== undefined) throw new HistoryError(`${member.name} logged: ${line}`)
  }
  const { calls, counts } = workload.history
  const report = checkRevisions(calls, happened, { inOrder: store !== undefined })
  const independent = kind === 'registers' ? checkRegisters(calls) : checkLists(calls, happened)
  return (
    `${counts.answered} calls answered, ${counts.refused} refused, ${report.unansweredDone} unanswered done, ` +
    `${report.unansweredLost} unanswered lost, ${revision} revisions; ${independent}`
  )
}

/** The history of the store, which must be identical on all voters. */
async function readStores(voters: readonly ClusterMember[], revision: number): Promise<StoreRevision[]> {
  const stores = await Promise.all(voters.map(({ endpoint }) => readStoreRevisions(endpoint, revision)))
  const [first, ...others] = stores
  if (first === undefined) throw new Error('no voter is up')
  for (const [i, other] of others.entries()) {
    if (!isDeepStrictEqual(first, other)) {
      throw new HistoryError(`${voters[0]?.name} and ${voters[i + 1]?.name} differ in what has happened`)
    }
  }
  return first
}

/** Retries until the member acknowledges a write. Attempts without a response may have been applied too. */
async function writeThrough(workload: Workload, { name, endpoint }: ClusterMember): Promise<void> {
  let attempt = 0
  await eventually(`a write through ${name}`, RECOVERY_MS, async () => {
    const value = `final ${name} ${attempt++}`
    const { outcome } = await workload.call(endpoint, { kind: 'put', key: `final/${name}`, value })
    return outcome.kind === 'answered' && changesStore(outcome.answer) ? true : undefined
  })
}

/**
 * Checks that the calls of `registerSteps` are linearizable.
 * @returns a summary
 * @throws HistoryError
 */
export function checkRegisters(calls: readonly HistoryCall[]): string {
  let untested = 0
  const registers = registerOperations(calls)
  for (const [key, operations] of registers) {
    const verdict = checkLinearizable(registerSpecification, operations)
    if (verdict.kind === 'violation') throw new HistoryError(`${key}: ${verdict.violation.text}`)
    if (verdict.kind === 'untested') untested += operations.length
  }
  // Calls on which the search gave up count as untested.
  if (untested > 0.02 * calls.length) throw new Error(`${untested} calls of ${calls.length} are not tested`)
  return `${registers.size} registers are linearizable (${untested} calls untested)`
}

function checkLists(calls: readonly HistoryCall[], store: readonly StoreRevision[]): string {
  const transactions = listTransactions(calls)
  const [anomaly] = findAnomalies(transactions, finalLists(store))
  if (anomaly !== undefined) throw new HistoryError(anomaly.text)
  const committed = transactions.filter(({ status }) => status === 'committed').length
  return `${committed} committed transactions are strictly serializable`
}
