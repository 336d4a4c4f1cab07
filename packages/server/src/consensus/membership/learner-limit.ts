/**
 * `--max-learners`. etcd compares its own flag when it applies the addition of a learner, so the same entry can take
 * effect on one member and not on another.
 *
 * Among etcd-ts members the proposer's limit counts. Its entry carries that in `maxLearners`, a field of the context
 * that etcd ignores. Any other addition is decided as etcd decides it.
 */
import { JsonNumber, parseJson, raftpb } from '@etcd-ts/api'
import { type Member, isPromotion, jsonFields, memberJson } from '@etcd-ts/data-dir'
import type { Entry } from '@etcd-ts/raft'

/** What the backend holds for a member id. */
export type StoredRole = 'learner' | 'voter' | 'removed' | undefined

/** The context of an entry that adds `learner` unless the cluster has `learnersMax` already. */
export function limitedLearnerJson(learner: Member, learnersMax: number): string {
  return `${memberJson(learner).slice(0, -1)},"maxLearners":${learnersMax}}`
}

/** The limit that an addition carries, if any. */
export function learnersMaxOf(confChange: raftpb.ConfChange): number | undefined {
  const { maxLearners } = jsonFields(parseJson(contextOf(confChange)))
  return maxLearners instanceof JsonNumber ? Number(maxLearners.text) : undefined
}

/**
 * Whether the addition of the learner `id` took effect when it was first applied, going by the backend. The id alone
 * does not show that: a voter gets the same one if it is added with the same URLs in the same second.
 *
 * @param later the entries after the addition
 */
export function wasLearnerAccepted(id: bigint, stored: StoredRole, later: readonly Entry[]): boolean {
  if (stored === undefined || stored === 'learner') return stored === 'learner'
  const asVoter = later
    .filter(({ type }) => type === raftpb.EntryType.EntryConfChange)
    .map(({ data = new Uint8Array() }) => raftpb.ConfChange.decode(data))
    .filter(({ type, nodeId }) => type === raftpb.ConfChangeType.ConfChangeAddNode && nodeId === id)
  return asVoter.length === 0 || asVoter.some((change) => isPromotion(contextOf(change)))
}

function contextOf({ context = new Uint8Array() }: raftpb.ConfChange): string {
  return Buffer.from(context).toString('utf8')
}
