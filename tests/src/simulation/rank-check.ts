import { HistoryError } from '@etcd-ts/testkit'
import type { SimCluster } from './sim-cluster.ts'
import type { Node } from './sim-node.ts'

/** Longer than a ranked leader waits before its first or second transfer, on the slowest clock. */
const STABLE_MS = 15_000

/** Once the faults have ended, a voter of the lowest `--leader-rank` must come to lead, and stay the leader. @throws HistoryError */
export async function checkLowestRankLeads(cluster: SimCluster): Promise<void> {
  const rankOf = (node: Node | undefined): number => node?.running?.member.parts.config.leaderRank ?? Infinity
  const isSettled = (): boolean =>
    cluster.isOne() &&
    cluster
      .members()
      .every((member) => member.isLearner || rankOf(cluster.leader) <= rankOf(cluster.nodeOf(member)))
  await cluster.rejoin()
  await cluster.until('a leader of the lowest rank', isSettled)
  const { elections } = cluster.counts
  await cluster.pass(STABLE_MS)
  if (cluster.counts.elections !== elections)
    throw new HistoryError(`the leadership keeps moving after the faults: ${cluster.describe()}`)
}
