import { etcdserverpb } from '@etcd-ts/api'
import { type ClusterProcess, GrpcError, HistoryError, type MemberHash, eventually } from '@etcd-ts/testkit'
import { SOON_MS } from '../common/cluster-faults.ts'
import { LIMITS } from './requests.ts'
import { type Run, pause } from './run.ts'

/** Compares the members' hashes while they apply writes and compactions. */
export class Hashes {
  /** How often all members were compared. */
  compared = 0
  readonly #cluster: ClusterProcess

  constructor(cluster: ClusterProcess) {
    this.#cluster = cluster
  }

  async compareOften({ history, stop }: Run, intervalMs: number): Promise<void> {
    // A little in the past, so that the followers have applied the revision.
    while (await pause(intervalMs, stop)) await this.#compare(history.revision - 100)
  }

  /** Retries until every member has taken part. */
  async compareAll(revision: number): Promise<void> {
    await eventually('the hashes of all members', SOON_MS, () => this.#compare(revision))
  }

  async #compare(revision: number): Promise<true | undefined> {
    const responses = this.#cluster.members.map(async ({ name, grpc }): Promise<MemberHash[]> => {
      try {
        const request = { revision: BigInt(revision) }
        const { hash, compactRevision } = await grpc.call(
          etcdserverpb.MaintenanceService.HashKV,
          request,
          LIMITS,
        )
        return [{ name, revision, compactRevision, hash }]
      } catch (error) {
        if (!(error instanceof GrpcError)) throw error
        return [] // the member is down, behind or a learner
      }
    })
    if (countAgreeing((await Promise.all(responses)).flat()) < 3) return undefined
    this.compared++
    return true
  }
}

/**
 * Hashes are comparable only between members that have applied the same compaction.
 * @returns the size of the largest group of such members
 * @throws HistoryError if two of them differ
 */
export function countAgreeing(hashes: readonly MemberHash[]): number {
  const sizes = hashes.map(({ compactRevision, hash }) => {
    const group = hashes.filter((other) => other.compactRevision === compactRevision)
    if (group.some((other) => other.hash !== hash)) {
      throw new HistoryError(`the members' hashes differ: ${JSON.stringify(group)}`)
    }
    return group.length
  })
  return Math.max(0, ...sizes)
}
