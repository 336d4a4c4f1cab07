import assert from 'node:assert/strict'
import { test } from 'node:test'
import { errorTable, etcdserverpb } from '@etcd-ts/api'
import { run } from '../main.ts'
import { MemoryIo } from '../testing/memory-io.ts'
import { startStub } from '../testing/stub-member.ts'

const { MemberList, MemberPromote } = etcdserverpb.ClusterService

void test('member promote --all waits for a learner without a warning', async (t) => {
  let calls = 0
  const endpoint = await startStub(t, [
    [
      MemberList.path,
      {
        kind: 'unary',
        handle: (call) => {
          const members = [{ ID: 5n, name: 'late', isLearner: calls < 2 }]
          call.respond(MemberList.response.encode({ members }))
        },
      },
    ],
    [
      MemberPromote.path,
      {
        kind: 'unary',
        handle: (call) => {
          const { code, text } = errorTable.learnerNotReady
          if (++calls === 1) call.fail({ code, message: text })
          else call.respond(MemberPromote.response.encode({ header: { clusterId: 7n } }))
        },
      },
    ],
  ])
  const io = new MemoryIo({ ETCDCTL_ENDPOINTS: endpoint })
  assert.equal(await run(['member', 'promote', '--all'], io), 0, io.stderr)
  assert.match(io.stdout, /^Member +5 promoted in cluster +7\n$/)
  assert.match(io.stderr, /^.*waiting for learners to catch up.*"late".*\n$/)
})
