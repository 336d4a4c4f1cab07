/**
 * The member that has found a mismatch POSTs to `/members/mismatch/REVISION` of each member that it names. It repeats that until
 * the response has a verdict, because a member that restarts forgets both the report and its compaction hashes.
 */
import type { Member } from '@etcd-ts/data-dir'
import { askPeer } from '../../consensus/membership/ask-peer.ts'
import type { Cluster } from '../../consensus/membership/cluster.ts'
import type { PeerHttp } from '../../consensus/membership/peer-http.ts'
import type { Mismatch } from '../../state-machine/corruption/compaction-check.ts'
import type { CorruptionChecks } from '../../state-machine/corruption/corruption-checks.ts'

export const MISMATCH_PATH = '/members/mismatch/'

/** The status of the response to a report. A member that has resynced is the `same` as the majority. */
export const Verdict = { same: 200, pending: 202, noMajority: 204 } as const
export type Verdict = (typeof Verdict)[keyof typeof Verdict]

export interface MismatchReportsParts {
  readonly memberId: bigint
  readonly cluster: Cluster
  readonly corruptionChecks: Pick<CorruptionChecks, 'mismatch' | 'clearMismatch'>
  readonly peerHttp: PeerHttp
  readonly requestTimeoutMs: number
}

export class MismatchReports {
  readonly #parts: MismatchReportsParts
  readonly #reportToSelf: (revision: number) => Verdict
  /** For each mismatch, the members that have responded with a verdict, or have yet to respond. */
  readonly #verdicts = new WeakMap<Mismatch, Map<bigint, Verdict>>()

  constructor(parts: MismatchReportsParts, reportToSelf: (revision: number) => Verdict) {
    this.#parts = parts
    this.#reportToSelf = reportToSelf
  }

  /** Reports the current mismatch without waiting for the responses, or clears it if all its members have the majority's data. */
  send(signal: AbortSignal): void {
    const { cluster, corruptionChecks } = this.#parts
    const { mismatch } = corruptionChecks
    if (mismatch === undefined) return
    const verdicts = this.#verdicts.getOrInsert(mismatch, new Map())
    const named = cluster.members().filter(({ id }) => mismatch.memberIds.includes(id))
    if (named.every(({ id }) => verdicts.get(id) === Verdict.same)) corruptionChecks.clearMismatch()
    const report = async (member: Member): Promise<void> => {
      verdicts.set(member.id, Verdict.pending)
      const status = await this.#report(member, mismatch.revision, signal)
      if (status === Verdict.same || status === Verdict.noMajority) verdicts.set(member.id, status)
      else verdicts.delete(member.id)
    }
    for (const member of named) if (!verdicts.has(member.id)) void report(member)
  }

  /** @returns the status of the response, or `pending` without one */
  async #report(member: Member, revision: number, signal: AbortSignal): Promise<number> {
    const { memberId, cluster, peerHttp, requestTimeoutMs } = this.#parts
    if (member.id === memberId) return this.#reportToSelf(revision)
    return askPeer(peerHttp, member, {
      path: MISMATCH_PATH + revision,
      method: 'POST',
      clusterId: cluster.id,
      timeoutMs: requestTimeoutMs,
      signal,
      read: ({ status }) => status,
    }).catch(() => Verdict.pending)
  }
}
