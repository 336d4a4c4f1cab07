import { type ConfState, emptyConfState } from '@etcd-ts/raft'
import type { Member } from './member.ts'

export function confStateOf(members: readonly Member[]): ConfState {
  const idsOf = (isLearner: boolean): bigint[] =>
    members.filter((member) => member.isLearner === isLearner).map(({ id }) => id)
  return { ...emptyConfState(), voters: idsOf(false), learners: idsOf(true) }
}

/** Encodes the value of `confState` in `meta`, with member ids as decimal numbers. */
export function confStateJson(state: ConfState): string {
  const ids = (list: readonly bigint[]): string => `[${list.join(',')}]`
  const parts = [`"voters":${ids(state.voters)}`]
  if (state.learners.length > 0) parts.push(`"learners":${ids(state.learners)}`)
  if (state.votersOutgoing.length > 0) parts.push(`"voters_outgoing":${ids(state.votersOutgoing)}`)
  if (state.learnersNext.length > 0) parts.push(`"learners_next":${ids(state.learnersNext)}`)
  parts.push(`"auto_leave":${state.autoLeave}`)
  return `{${parts.join(',')}}`
}
