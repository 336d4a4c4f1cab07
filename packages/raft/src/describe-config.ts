import type { ConfState } from './messages.ts'
import type { Progress } from './progress.ts'
import type { JointVoters, Voters } from './quorum.ts'
import type { Config } from './tracker.ts'

/** `(1 2 3)` */
function describeVoters(voters: Voters): string {
  return `(${voters.join(' ')})`
}

/** `(1 2 3)&&(1 2)` */
function describeJointVoters({ incoming, outgoing }: JointVoters): string {
  return describeVoters(incoming) + (outgoing.length === 0 ? '' : `&&${describeVoters(outgoing)}`)
}

/** `voters=(1 2)&&(1) learners=(3) learners_next=(2) autoleave` */
export function describeConfig(config: Config): string {
  let text = `voters=${describeJointVoters(config.voters)}`
  if (config.learners.length > 0) text += ` learners=${describeVoters(config.learners)}`
  if (config.learnersNext.length > 0) text += ` learners_next=${describeVoters(config.learnersNext)}`
  return config.autoLeave ? `${text} autoleave` : text
}

/** `Voters:[1 2] VotersOutgoing:[] Learners:[] LearnersNext:[] AutoLeave:false` */
export function describeConfState(state: ConfState): string {
  const list = (ids: Voters): string => `[${ids.join(' ')}]`
  return `Voters:${list(state.voters)} VotersOutgoing:${list(state.votersOutgoing)} Learners:${list(state.learners)} LearnersNext:${list(state.learnersNext)} AutoLeave:${state.autoLeave}`
}

const stateNames = { probe: 'StateProbe', replicate: 'StateReplicate', snapshot: 'StateSnapshot' } as const

/** `StateReplicate match=11 next=12 inflight=1` */
export function describeProgress(progress: Progress): string {
  let text = `${stateNames[progress.state]} match=${progress.match} next=${progress.next}`
  if (progress.isLearner) text += ' learner'
  if (progress.isPaused) text += ' paused'
  if (progress.pendingSnapshot > 0) text += ` pendingSnap=${progress.pendingSnapshot}`
  if (!progress.recentActive) text += ' inactive'
  const { inflights } = progress
  if (inflights.count > 0) text += ` inflight=${inflights.count}${inflights.isFull ? '[full]' : ''}`
  return text
}
