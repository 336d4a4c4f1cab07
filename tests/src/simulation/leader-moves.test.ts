/** Writes continue across leader changes in a simulated cluster. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { etcdserverpb } from '@etcd-ts/api'
import { MessageType } from '@etcd-ts/raft'
import { type ServiceAnswer } from '@etcd-ts/testkit'
import { OperatedCluster } from './operated-cluster.ts'
import { SimCluster } from './sim-cluster.ts'
import type { Node } from './sim-node.ts'
import { ask } from './checked-member.ts'

const { MoveLeader } = etcdserverpb.MaintenanceService
const MOVES = 8

void test(`a leader that hands over ${MOVES} times under load refuses no write`, async (t) => {
  // A member that gets a snapshot does not learn what became of its proposals in there.
  const simulation = new SimCluster(1, { members: 3, flags: ['--snapshot-count=100000'] })
  simulation.found()
  await simulation.until('a cluster', () => simulation.isOne())
  const answers = new Map<string, number>()
  let isOver = false
  const write = async (node: Node): Promise<void> => {
    for (let i = 0; !isOver; i++) {
      const { running } = node
      assert.ok(running !== undefined)
      const answer = await ask(running, { kind: 'put', key: node.name, value: String(i) })
      const text = textOf(answer)
      answers.set(text, (answers.get(text) ?? 0) + 1)
      await simulation.clock.sleep(3)
    }
  }
  const writing = simulation.nodes.flatMap((node) => Array.from({ length: 4 }, () => write(node)))
  for (let i = 0; i < MOVES; i++) {
    const { leader } = simulation
    assert.ok(leader?.running !== undefined)
    const target = simulation.nodes.find((node) => node !== leader)
    const targetID = target?.running?.member.id ?? 0n
    const moving = leader.running.call(MoveLeader.path, MoveLeader.request.encode({ targetID }))
    await simulation.settle('the move', moving)
    await simulation.until('one state', () => simulation.leader === target)
    await simulation.pass(50)
  }
  isOver = true
  await simulation.settle('the last answers', Promise.all(writing))
  t.diagnostic(JSON.stringify(Object.fromEntries(answers)))
  assert.deepEqual([...answers.keys()], ['put'])
})

void test('a write that has waited for an election succeeds, although it is slow to reach the new leader', async () => {
  const cluster = await OperatedCluster.start({ flags: ['--election-timeout=1000', '--pre-vote=true'] })
  cluster.network.setLinks({ delayMinMs: 50, delayMaxMs: 50 })
  cluster.end(cluster.leader!, 'kill')
  const writes = cluster.serving.map(async (node) => {
    const { transport, clock, loop } = node.parts
    const send = transport.send.bind(transport)
    transport.send = (messages) => {
      for (const message of messages)
        if (message.type === MessageType.MsgProp) clock.setTimer(1500, () => send([message]))
        else send([message])
    }
    while (loop.leader !== 0n) await clock.sleep(1)
    return textOf(await ask(node.running!, { kind: 'put', key: node.name, value: '' }))
  })
  assert.deepEqual(await cluster.settle('the writes', Promise.all(writes)), ['put', 'put'])
})

function textOf(answer: ServiceAnswer | undefined): string {
  return answer?.kind === 'error' ? `${answer.code} ${answer.message}` : String(answer?.kind)
}
