/**
 * What a member does about a stall, as pure functions. It advises early, and refuses no sooner than etcd would fail the
 * request, because many clients have only one endpoint.
 *
 *     serving ─► advising ◄─► refusing      while other members can serve
 *        └─────► stalled                    while they cannot
 *
 * @see docs/internals/decisions/0031-stepping-aside.md
 */
import type { Timing } from '../../consensus/raft/timeouts.ts'
import type { Condition } from '../../api/condition.ts'
import { type Peer, type Survey, isAmongTheLast, progressOf, substitutesIn } from './substitutes.ts'
import { type Sample, type Stage, type Stall, isDisk } from './waits.ts'
import { chooseSuccessor } from '../../consensus/membership/successor.ts'

// Durations, in stall timeouts.
/** The followers of an etcd leader take up to this long to replace it. An earlier transfer would add elections. */
const ADVISE = 2
/**
 * A stall of this length fails the health checks, even if no other member can take over. Monitoring would otherwise show a
 * healthy cluster that commits nothing.
 */
const UNREADY = 3
/**
 * The time in which all connections return after a partition, a transfer ends, and a bad network shows itself again. Acting
 * sooner would send clients away from a member that is about to recover, or back to one that is not.
 */
const SETTLE = 2
/** After stepping down, the member delays its campaigns for this long. It has the longest log, and would win its place back. */
const RELUCTANCE = 3
/** The pause between transfers for a nearly full disk, in space checks. A leader accepts no proposals during a transfer. */
const FULL_PAUSE_CHECKS = 10

const causes: Record<Stage, string> = {
  wal: 'waiting for the disk to sync the WAL',
  database: 'waiting for the disk to commit the database',
  replacement: 'waiting for the database to be replaced',
  audit: 'waiting for the audit log to be written',
  leader: 'waiting for a response from the leader',
  entries: "waiting for the leader's entries or snapshot",
  commit: 'waiting for a quorum to acknowledge entries',
}

export interface Settings extends Pick<Timing, 'stallMs' | 'electionTimeoutMs' | 'requestTimeoutMs'> {
  readonly spaceCheckMs: number
  readonly config: { readonly autoStepAside: boolean }
}

/** A stall, from when it is reported until the member has caught up. */
interface Trouble {
  readonly step: 'stalled' | 'advising' | 'refusing'
  readonly stage: Stage
  readonly sinceMs: number
  readonly seenMs: number
  /** What the member has to apply before it goes back a step. Otherwise every sync of a slow disk would look like a recovery. */
  readonly index: number
  /** The term in which the member has tried to transfer its leadership. */
  readonly transferTerm?: number
}

export interface State {
  readonly hasJoined: boolean
  readonly trouble: Trouble | undefined
  readonly hasRoomElsewhere: boolean
  /** Whether the previous survey of this stall found members that can take over. */
  readonly hadSubstitutes: boolean
  readonly nextHandOverMs: number
  readonly steppedDownMs: number
}

export const INITIAL_STATE: State = {
  hasJoined: false,
  trouble: undefined,
  hasRoomElsewhere: false,
  hadSubstitutes: false,
  nextHandOverMs: -Infinity,
  steppedDownMs: -Infinity,
}

export interface HandOver {
  readonly how: 'transfer' | 'stepDown'
  readonly successor: bigint
}

export interface Decision {
  readonly state: State
  readonly handOver?: HandOver
}

/** Takes every sample, and the latest one again when the peers have responded to a `survey`. */
export function decide(settings: Settings, before: State, sample: Sample, survey?: Survey): Decision {
  const stall = stallIn(settings, before, sample)
  const peers = survey?.peers ?? []
  let { trouble, hadSubstitutes } = before
  let substitutes: Peer[] = []
  if (stall === undefined) hadSubstitutes = false
  // Responses say nothing about a stall that began after the request.
  else if (survey?.stall?.stage === stall.stage && survey.stall.ms <= stall.ms) {
    const found = substitutesIn(survey.stall, sample, survey, settings.stallMs)
    hadSubstitutes = found.length > 0
    if (!mayBeOver(settings, before, sample, stall, found)) substitutes = found
    if (substitutes.length > 0 && !isAside(trouble)) trouble = noted(trouble, 'advising', stall, sample)
  }
  if (trouble !== undefined && substitutes.length === 0 && isAmongTheLast(peers))
    trouble = { ...trouble, step: 'stalled' }
  trouble = advance(settings, trouble, stall, sample)

  const hasRoomElsewhere = sample.space !== 'free' && (survey?.peers.some(hasRoom) ?? before.hasRoomElsewhere)
  const state = { ...before, trouble, hadSubstitutes, hasRoomElsewhere }
  if (!sample.isLeader || !mayAct(settings, sample) || sample.nowMs < state.nextHandOverMs) return { state }
  if (substitutes.length > 0)
    return handOverStalled(settings, state, sample, successorAmong(substitutes, settings))
  if (survey === undefined || !hasRoomElsewhere) return { state }
  // A leader has to append what the others forward, and would stall once its reserve is used up.
  return {
    state: { ...state, nextHandOverMs: sample.nowMs + FULL_PAUSE_CHECKS * settings.spaceCheckMs },
    handOver: { how: 'transfer', successor: successorAmong(peers, settings) },
  }
}

/** The first wait that is long enough to act on. */
export function stallIn({ stallMs }: Settings, { trouble }: State, sample: Sample): Stall | undefined {
  // A disk whose syncs take about the limit would make the health checks flap, and a full disk is no brief pause.
  const limitMs = isAside(trouble) || sample.space !== 'free' ? stallMs : ADVISE * stallMs
  // A steadily slow disk can fall behind without any long wait.
  return sample.waits.find(({ stage, ms }) => ms >= limitMs || (sample.isLagging && isDisk(stage)))
}

/** The time between two surveys of the peers: Infinity if nothing depends on them. */
export function surveyIntervalMs(settings: Settings, state: State, sample: Sample): number {
  const { stallMs } = settings
  const stall = stallIn(settings, state, sample)
  if (stall === undefined)
    return sample.space !== 'free' || state.trouble?.step === 'refusing' ? stallMs : Infinity
  return !isAside(state.trouble) && stall.ms < UNREADY * stallMs ? stallMs / 4 : stallMs
}

export function conditionOf(settings: Settings, state: State, sample: Sample): Condition {
  const { hasJoined, trouble, hasRoomElsewhere } = state
  if (!hasJoined || trouble === undefined) return { is: hasJoined ? 'serving' : 'joining', hasRoomElsewhere }
  const seconds = Math.floor((sample.nowMs - trouble.sinceMs) / 1000)
  const stall = `stalled for ${seconds}s: ${causeOf(trouble.stage, sample)}`
  const step = trouble.step === 'refusing' && sample.space === 'full' ? 'outOfSpace' : trouble.step
  return { is: mayAct(settings, sample) ? step : 'reporting', stall, hasRoomElsewhere }
}

export function causeOf(stage: Stage, { space }: Sample): string {
  return space === 'full' ? 'waiting for disk space' : causes[stage]
}

/** Whether the member should let the others campaign first. */
export function isReluctant(settings: Settings, state: State, sample: Sample): boolean {
  const hasBadDisk = mayAct(settings, sample) && isAside(state.trouble) && isDisk(state.trouble!.stage)
  return hasBadDisk || sample.nowMs - state.steppedDownMs < RELUCTANCE * settings.stallMs
}

/** Whether other members are known to serve in this member's place. */
export function isAside(trouble: Trouble | undefined): boolean {
  return trouble !== undefined && trouble.step !== 'stalled'
}

/** The flag does not cover a full disk, on which etcd exits. A full leader that stayed would stop all writes. */
function mayAct({ config }: Settings, { space }: Sample): boolean {
  return config.autoStepAside || space !== 'free'
}

/** The steps that need no response from the peers. */
function advance(
  { stallMs, requestTimeoutMs }: Settings,
  trouble: Trouble | undefined,
  stall: Stall | undefined,
  sample: Sample,
): Trouble | undefined {
  if (trouble === undefined || trouble.step === 'stalled') {
    // Having no leader is a state of etcd, which clients and probes already know. The audit log holds up only writes.
    const isExcused = stall?.stage === 'audit' || (stall?.stage === 'leader' && !sample.hearsLeader)
    if (stall === undefined || isExcused) return undefined
    return trouble !== undefined || stall.ms >= UNREADY * stallMs
      ? noted(trouble, 'stalled', stall, sample)
      : undefined
  }
  const seen = stall === undefined ? trouble : noted(trouble, trouble.step, stall, sample)
  const isOverdue = sample.isLagging || sample.waits.some(({ ms }) => ms >= requestTimeoutMs)
  if (isOverdue || (stall !== undefined && sample.space !== 'free'))
    return { ...seen, step: 'refusing', index: sample.clusterIndex }
  const hasCaughtUp = sample.appliedIndex >= trouble.index
  if (trouble.step === 'refusing' && !hasCaughtUp) return { ...seen, index: trouble.index }
  const isQuiet =
    stall === undefined && (isDisk(trouble.stage) || sample.nowMs - trouble.seenMs >= SETTLE * stallMs)
  return hasCaughtUp && isQuiet ? undefined : { ...seen, step: 'advising' }
}

function noted(trouble: Trouble | undefined, step: Trouble['step'], stall: Stall, sample: Sample): Trouble {
  const { nowMs, clusterIndex } = sample
  return {
    sinceMs: nowMs - stall.ms,
    ...trouble,
    step,
    stage: stall.stage,
    seenMs: nowMs,
    index: clusterIndex,
  }
}

/** At the end of a partition, other peers respond before the leader does, and then the member has to catch up. */
function mayBeOver(
  { stallMs, requestTimeoutMs }: Settings,
  { hadSubstitutes }: State,
  { isCatchingUp }: Sample,
  { stage, ms }: Stall,
  substitutes: readonly Peer[],
): boolean {
  if (stage === 'entries') return isCatchingUp && ms < requestTimeoutMs
  if (stage !== 'leader') return false
  return !hadSubstitutes || substitutes.every(({ connectedMs }) => connectedMs < SETTLE * stallMs)
}

function handOverStalled(
  { stallMs }: Settings,
  before: State,
  { nowMs, term }: Sample,
  successor: bigint,
): Decision {
  const trouble = before.trouble!
  const state = { ...before, nextHandOverMs: nowMs + SETTLE * stallMs }
  // A transfer would wait for the entries that do not arrive, or has failed already.
  if (trouble.stage === 'commit' || trouble.transferTerm === term)
    return { state: { ...state, steppedDownMs: nowMs }, handOver: { how: 'stepDown', successor } }
  return {
    state: { ...state, trouble: { ...trouble, transferTerm: term } },
    handOver: { how: 'transfer', successor },
  }
}

function successorAmong(peers: readonly Peer[], settings: Settings): bigint {
  const candidates = peers.map((peer) => ({
    ...peer,
    hasRoom: hasRoom(peer),
    electionTimeoutMs: progressOf(peer)?.electionTimeoutMs ?? settings.electionTimeoutMs,
  }))
  return chooseSuccessor(candidates)!
}

/** A member that does not report on itself is assumed to have room. */
function hasRoom({ space }: Peer): boolean {
  return space === 'unsupported' || (space !== 'unreachable' && !space.isDiskFull)
}
