import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ApiError } from '@etcd-ts/api'
import { silentLogger } from '../../common/log/index.ts'
import { LeaderTransfer } from './leader-transfer.ts'
import { sampleCluster, sampleMember } from './testing/sample-cluster.ts'
import { SteppingClock } from './testing/stepping-clock.ts'

interface World {
  readonly transfer: LeaderTransfer
  readonly asked: bigint[]
  readonly clock: SteppingClock
  leader: bigint
  /** Whether the transferee becomes the leader after a few heartbeats. */
  isWilling: boolean
  /** Whether the transferee disconnects after two heartbeats. */
  isLeaving: boolean
}

/** Member 1 of five. Member 4 is a learner, and member 5 is down. */
function world({ ranks = new Map<bigint, number>(), lags = new Map<bigint, number>() } = {}): World {
  const clock = new SteppingClock()
  const asked: bigint[] = []
  const cluster = sampleCluster(
    sampleMember(1n),
    sampleMember(2n),
    sampleMember(3n),
    sampleMember(4n, { isLearner: true }),
    sampleMember(5n),
  )
  const activeSince = new Map([
    [2n, 500],
    [3n, 400],
    [4n, 10],
  ])
  const self: World = {
    clock,
    asked,
    leader: 1n,
    isWilling: true,
    isLeaving: false,
    transfer: new LeaderTransfer({
      memberId: 1n,
      cluster,
      clock,
      logger: silentLogger,
      heartbeatMs: 100,
      electionTimeoutMs: 1000,
      requestTimeoutMs: 7000,
      peerReleases: {
        releaseOf: (id) => ({ version: '3.7.4', isEtcdTs: true, leaderRank: ranks.get(id) ?? 0 }),
      },
      loop: {
        committedIndex: 5000,
        matchOf: (id) => 5000 - (lags.get(id) ?? 0),
        get leader() {
          return self.leader
        },
        transferLeader: (id) => {
          asked.push(id)
          let beats = 0
          clock.onSleep = () => {
            beats++
            if (self.isLeaving && beats === 2) activeSince.delete(id)
            if (self.isWilling && beats === 3) self.leader = id
          }
        },
      },
      transport: { activeSinceMs: (id) => activeSince.get(id) },
    }),
  }
  return self
}

const patient = { remainingMs: () => undefined, ended: false }

void test('a transfer resolves once the transferee is the leader', async () => {
  const self = world()
  await self.transfer.move(2n, patient)
  assert.deepEqual(self.asked, [2n])
  assert.equal(self.leader, 2n)
})

void test('a follower cannot transfer leadership', async () => {
  const self = world()
  self.leader = 3n
  await assert.rejects(self.transfer.move(2n, patient), new ApiError('notLeader'))
})

for (const [who, id] of [
  ['a learner', 4n],
  ['a stranger', 9n],
  ['nobody', 0n],
] as const) {
  void test(`leadership is not transferred to ${who}`, async () => {
    const self = world()
    await assert.rejects(self.transfer.move(id, patient), new ApiError('badLeaderTransferee'))
    assert.deepEqual(self.asked, [])
  })
}

void test('a transfer to the current leader completes immediately', async () => {
  const self = world()
  await self.transfer.move(1n, patient)
  assert.equal(self.clock.nowMs, 1_000_000)
})

void test("a stalled transfer fails at the caller's deadline or the request timeout", async () => {
  for (const [remainingMs, tookMs] of [
    [2500, 2500],
    [undefined, 7000],
  ] as const) {
    const self = world()
    self.isWilling = false
    const caller = { remainingMs: () => remainingMs, ended: false }
    await assert.rejects(self.transfer.move(2n, caller), new ApiError('timeoutLeaderTransfer'))
    assert.equal(self.clock.nowMs - 1_000_000, tookMs)
  }
})

void test('a leader that stops hands over to the voter that has been there for longest', async () => {
  const self = world()
  await self.transfer.onStop()
  assert.deepEqual(self.asked, [3n])
  assert.equal(self.leader, 3n)
})

for (const { name, rank, behind, lag, successor } of [
  { name: 'prefers a lower rank to a longer connection', rank: 1, behind: 2n, lag: 999, successor: 2n },
  { name: 'ignores the rank of a voter that is far behind', rank: 1, behind: 2n, lag: 1000, successor: 3n },
  { name: 'ignores the lag if no voter has a rank', rank: 0, behind: 3n, lag: 1000, successor: 3n },
])
  void test(`a leader that stops ${name}`, async () => {
    const self = world({ ranks: new Map([[3n, rank]]), lags: new Map([[behind, lag]]) })
    await self.transfer.onStop()
    assert.deepEqual(self.asked, [successor])
  })

void test('a follower that stops hands over nothing', async () => {
  const self = world()
  self.leader = 2n
  await self.transfer.onStop()
  assert.deepEqual(self.asked, [])
})

void test('shutdown continues after one election timeout if the transfer fails', async () => {
  const self = world()
  self.isWilling = false
  await self.transfer.onStop()
  assert.deepEqual(self.asked, [3n])
  assert.equal(self.clock.nowMs - 1_000_000, 1000)
})

void test('when all members stop, the last leader does not wait for a disconnected transferee', async () => {
  const self = world()
  self.isLeaving = true
  self.isWilling = false
  await self.transfer.onStop()
  assert.deepEqual(self.asked, [3n, 2n])
  assert.equal(self.clock.nowMs - 1_000_000, 400)
})
