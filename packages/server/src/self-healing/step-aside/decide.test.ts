import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { MemberSpace, PeerProgress } from '../peer-view.ts'
import { INITIAL_STATE, conditionOf, decide, stallIn } from './decide.ts'
import type { Peer } from './substitutes.ts'
import type { Sample, Stage } from './waits.ts'

const idle: Sample = {
  nowMs: 0,
  waits: [],
  isLagging: false,
  isCatchingUp: false,
  space: 'free',
  isLeader: false,
  hearsLeader: true,
  term: 2,
  appliedIndex: 10,
  clusterIndex: 10,
  slowestWorkMs: 0,
  slowestCommitMs: 0,
}

function peer(id: bigint, progress: Partial<PeerProgress> = {}, isDiskFull = false): Peer {
  const space = { isDiskFull, progress: { isServing: true, slowestWorkMs: 5, connected: 2, ...progress } }
  return { id, space: space as MemberSpace, match: Number(id), connectedMs: 60_000, rank: 0 }
}

const well = [peer(2n), peer(3n)]
const waiting = [2n, 3n].map((id) => peer(id, { isServing: false }))
const slow = [2n, 3n].map((id) => peer(id, { slowestWorkMs: 1800 }))
const reconnected = well.map((each) => ({ ...each, connectedMs: 100 }))

/** A sample, and the peers if they have just responded. */
type Input = Partial<Sample> & { peers?: Peer[] }

/** A wait for entry 11 that began at time 0. */
function wait(stage: Stage, ms: number, more: Input = {}): Input {
  return { nowMs: ms, waits: [{ stage, ms }], clusterIndex: 11, peers: well, ...more }
}

const leads = { isLeader: true }
const caughtUp = { appliedIndex: 11, clusterIndex: 11 }

// prettier-ignore
const cases: { name: string; steps: [Input, expected: string][]; autoStepAside?: boolean; hasJoined?: boolean }[] = [
  { name: 'a hung disk is reported after two election timeouts, and refuses after the request timeout', steps: [
    [wait('wal', 1900), 'serving'],
    [wait('wal', 2000), 'advising'],
    [wait('wal', 6900), 'advising'],
    [wait('wal', 7000), 'refusing'],
    [{ nowMs: 8000, clusterIndex: 11 }, 'refusing'],
    [{ nowMs: 8100, ...caughtUp }, 'serving'],
  ] },
  { name: 'a leader transfers to the most current peer, and steps down if that fails', steps: [
    [wait('wal', 1900, leads), 'serving'],
    [wait('wal', 2000, leads), 'advising, transfer to 3'],
    [wait('wal', 3000, leads), 'advising'],
    [wait('wal', 4000, leads), 'advising, stepDown to 3'],
  ] },
  { name: 'a leader prefers a lower rank to a shorter election timeout and a longer log', steps: [
    [wait('wal', 2000, { ...leads, peers: [peer(2n, { electionTimeoutMs: 5000 }), { ...peer(3n), rank: 1 }] }), 'advising, transfer to 2'],
  ] },
  { name: 'a leader prefers disk space to a lower rank', steps: [
    [wait('wal', 2000, { ...leads, peers: [{ ...peer(2n), rank: 1 }, peer(3n, {}, true)] }), 'advising, transfer to 2'],
  ] },
  { name: 'a leader prefers a successor with a shorter election timeout', steps: [
    [wait('wal', 2000, { ...leads, peers: [peer(2n), peer(3n, { electionTimeoutMs: 8000 })] }), 'advising, transfer to 2'],
  ] },
  { name: 'a leader whose entries do not arrive steps down without a transfer', steps: [
    [wait('commit', 2000, leads), 'advising, stepDown to 3'],
  ] },
  { name: 'a slow disk refuses only while it is a request timeout behind', steps: [
    [wait('wal', 900), 'serving'],
    [wait('wal', 900, { isLagging: true }), 'refusing'],
    [wait('wal', 2500, { clusterIndex: 20 }), 'refusing'],
    [wait('wal', 2500, { appliedIndex: 11, clusterIndex: 30 }), 'advising'],
  ] },
  { name: 'a member whose peers are as slow never refuses or hands over', steps: [
    [wait('wal', 2900, { ...leads, peers: slow }), 'serving'],
    [wait('wal', 3000, { ...leads, peers: slow }), 'stalled'],
    [wait('wal', 7000, { ...leads, peers: slow, isLagging: true }), 'stalled'],
    [{ nowMs: 7100 }, 'serving'],
  ] },
  { name: 'a member takes its clients back when no peer serves any more', steps: [
    [wait('wal', 7000), 'refusing'],
    [wait('wal', 8000, { peers: waiting }), 'stalled'],
  ] },
  { name: 'a bad link is confirmed twice, and its requests are served before its health checks pass', steps: [
    [wait('leader', 2000), 'serving'],
    [wait('leader', 2300), 'advising'],
    [wait('leader', 7000), 'refusing'],
    [{ nowMs: 7100, ...caughtUp }, 'advising'],
    [{ nowMs: 9000, ...caughtUp }, 'serving'],
  ] },
  { name: 'neither a partition nor its end is a stall', steps: [
    [wait('leader', 9000, { hearsLeader: false, peers: [] }), 'serving'],
    [wait('leader', 9300, { hearsLeader: false, peers: reconnected }), 'serving'],
    [wait('leader', 9600, { hearsLeader: false, peers: reconnected }), 'serving'],
    [wait('entries', 2500, { nowMs: 12_500, isCatchingUp: true }), 'serving'],
  ] },
  { name: 'a full disk refuses after one election timeout', steps: [
    [wait('wal', 900, { space: 'full' }), 'serving'],
    [wait('wal', 1000, { space: 'full' }), 'outOfSpace'],
  ] },
  { name: 'a nearly full leader transfers to a peer with room, and not at every survey', steps: [
    [{ ...leads, space: 'reserve', peers: [peer(2n, {}, true)] }, 'serving'],
    [{ ...leads, space: 'reserve', peers: [peer(2n), peer(3n, {}, true)] }, 'serving, transfer to 2'],
    [{ ...leads, space: 'reserve', peers: well, nowMs: 9000 }, 'serving'],
  ] },
  { name: 'a member that has not joined hands over, and its phase says the rest', hasJoined: false, steps: [
    [wait('wal', 7000, leads), 'joining, transfer to 3'],
  ] },
  { name: 'with --auto-step-aside=false, a member only reports, unless its disk is full', autoStepAside: false, steps: [
    [wait('wal', 2000, leads), 'reporting'],
    [wait('wal', 7000, leads), 'reporting'],
    [wait('wal', 8000, { ...leads, space: 'full' }), 'outOfSpace, transfer to 3'],
    [{ nowMs: 8100, ...caughtUp }, 'serving'],
  ] },
]

for (const { name, steps, autoStepAside = true, hasJoined = true } of cases)
  void test(name, () => {
    const settings = {
      stallMs: 1000,
      electionTimeoutMs: 1000,
      requestTimeoutMs: 7000,
      spaceCheckMs: 1000,
      config: { autoStepAside },
    }
    let before = { ...INITIAL_STATE, hasJoined }
    const outcomes = steps.map(([{ peers, ...input }]) => {
      const sample = { ...idle, ...input }
      const stall = stallIn(settings, before, sample)
      const survey = peers && { stall, peers, hasHeartbeats: true, quorum: 2, otherVoters: 2 }
      const { state, handOver } = decide(settings, before, sample, survey)
      before = state
      const { is } = conditionOf(settings, state, sample)
      return handOver === undefined ? is : `${is}, ${handOver.how} to ${handOver.successor}`
    })
    assert.deepEqual(
      outcomes,
      steps.map(([, expected]) => expected),
    )
  })
