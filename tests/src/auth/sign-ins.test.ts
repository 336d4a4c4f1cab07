// Many clients authenticate concurrently, with correct and with wrong passwords.
import assert from 'node:assert/strict'
import { connect } from 'node:net'
import { test } from 'node:test'
import { etcdserverpb } from '@etcd-ts/api'
import { GrpcClient } from '@etcd-ts/grpc'
import { ClusterProcess, count, freeAfter } from '@etcd-ts/testkit'
import { startPatientCluster } from '../common/cluster-faults.ts'
import { QUICK_PASSWORDS, addUser, enableAuth, signIn } from './users.ts'

const { Authenticate } = etcdserverpb.AuthService
const { Put } = etcdserverpb.KVService
/** One after the other. */
const PUTS = 50
/** A busy machine may stop a leader for a second. All passwords, one after the other, take longer than this. */
const ELECTION_MS = 5000
/** The number of clients of each kind. */
const clients = count({ ci: 1000, local: 200 })
const skip = process.platform === 'linux' ? false : 'only Linux has a second address without being asked'

void test(
  'a flood of wrong passwords holds up neither the leader, nor puts, nor other hosts',
  { skip },
  async (t) => {
    // A password takes as long as it usually does.
    const cluster = await startPatientCluster(t, ELECTION_MS)
    const leader = await cluster.leader()
    await addUser(leader.grpc, 'alice')
    await enableAuth(leader.grpc)
    const { raftTerm } = await leader.status()

    /** Authenticates many clients concurrently. */
    const signIns = (localAddress: string, passwordOf: (i: number) => string): Promise<string>[] => {
      const port = leader.server.clientPort
      const client = new GrpcClient({
        authority: leader.endpoint,
        connect: () => connect({ host: '127.0.0.1', port, localAddress }),
      })
      freeAfter(t, () => client.close())
      return Array.from({ length: clients }, (_, i) => {
        const request = Authenticate.request.encode({ name: 'alice', password: passwordOf(i) })
        return client.unary(Authenticate.path, request).then(
          () => 'signed in',
          (error: Error) => error.message,
        )
      })
    }
    const wrong = signIns('127.0.0.2', (i) => `guess ${i}`)
    let answered = 0
    for (const each of wrong) void each.then(() => answered++)
    const right = signIns('127.0.0.1', () => 'alice')
    for (let i = 0; i < PUTS; i++) await leader.grpc.call(Put, { key: Buffer.from(`key ${i}`) })
    assert.deepEqual(new Set(await Promise.all(right)), new Set(['signed in']))
    assert.ok(answered < clients, 'the flood was over before')
    assert.equal((await leader.status()).raftTerm, raftTerm)
  },
)

void test('a request that is too large does not wait for a password check', async (t) => {
  const cluster = await ClusterProcess.start(t, { size: 1, flags: [QUICK_PASSWORDS] })
  const { grpc } = cluster.members[0]!
  await enableAuth(grpc)
  await assert.rejects(signIn(grpc, 'root', 'x'.repeat(1000)), /authentication failed/)
  await assert.rejects(signIn(grpc, 'u'.repeat(32_768), 'x'), /authentication failed/)
  await assert.rejects(signIn(grpc, 'root', 'x'.repeat(34_000)), /request is too large/)
})
