import assert from 'node:assert/strict'
import { test } from 'node:test'
import { MessageType } from './messages.ts'
import { CalmGroup } from './testing/calm-group.ts'

void test('a follower that lags gets applied entries in a smaller window, and catches up', () => {
  const group = new CalmGroup(3, { maxSizePerMessage: 1, maxCatchUpBytes: 1200 })
  const leader = group.elect(1n)
  const progress = () => leader.raft.tracker.progress.get(3n)!
  leader.reportUnreachable(3n)
  group.isLost = ({ to }) => to === 3n
  for (let i = 0; i < 50; i++) leader.propose(new Uint8Array(10))
  group.settle()

  let inflightMax = 0
  group.isLost = ({ type, to }) => {
    if (type === MessageType.MsgApp && to === 3n)
      inflightMax = Math.max(inflightMax, progress().inflights.count)
    return false
  }
  leader.tick()
  group.settle()
  assert.equal(inflightMax, 3)
  assert.equal(progress().match, leader.raft.log.lastIndex)
})
