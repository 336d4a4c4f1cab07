/**
 * `--max-learners`. etcd compares its own flag when it applies the addition of a learner, so the same entry can take
 * effect on one member and not on another.
 *
 * Among etcd-ts members only the proposer compares, and its entry says so: it spells out `isPromote`, a field of the
 * context that etcd reads but omits from additions. Any other addition is decided as etcd decides it.
 */
import { parseJson, type raftpb } from '@etcd-ts/api'
import { type Member, jsonFields, memberJson } from '@etcd-ts/data-dir'

/** The context of an entry that adds `learner` whatever the limit of the member that applies it. */
export function admittedLearnerJson(learner: Member): string {
  return `${memberJson(learner).slice(0, -1)},"isPromote":false}`
}

/** Whether the proposer of an addition has already checked the limit. */
export function isAdmitted({ context = new Uint8Array() }: raftpb.ConfChange): boolean {
  return jsonFields(parseJson(Buffer.from(context).toString('utf8')))['isPromote'] === false
}
