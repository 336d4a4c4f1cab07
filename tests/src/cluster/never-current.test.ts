import assert from 'node:assert/strict'
import { rmSync } from 'node:fs'
import { test } from 'node:test'
import { etcdserverpb } from '@etcd-ts/api'
import { Code } from '@etcd-ts/grpc'
import { ClusterProcess, GrpcClient, freeAfter } from '@etcd-ts/testkit'
import { SOON_MS } from '../common/cluster-faults.ts'
import { databaseOf } from '../corruption/corrupt-value.ts'
import { skipUnlessOurs } from '../crash/written-server.ts'

const { AuthService, KVService } = etcdserverpb
const key = Buffer.from('secret')
/** More than one append holds, so the entries before it arrive on their own. */
const FILLER = Buffer.alloc(1_200_000, 'filler')
const MARKER = 'the link is cut here'

void test(
  'a member serves no data from before authentication was enabled',
  { skip: skipUnlessOurs },
  async (t) => {
    const cluster = await ClusterProcess.start(t, { size: 1, links: true })
    const leader = cluster.members[0]!
    for (const value of [key, FILLER, Buffer.alloc(FILLER.length, MARKER)])
      await leader.grpc.call(KVService.Put, { key, value })
    const joiner = await cluster.announce({ learner: true })
    await leader.grpc.call(AuthService.UserAdd, { name: 'root', password: 'password' })
    await leader.grpc.call(AuthService.UserGrantRole, { user: 'root', role: 'root' })
    await leader.grpc.call(AuthService.AuthEnable, {})

    const { server } = joiner
    const peerEndpoint = new URL(server.peerUrl).host
    const read = (endpoint: string): Promise<unknown> => {
      const client = new GrpcClient(endpoint)
      freeAfter(t, () => client.close())
      return client.call(KVService.Range, { key, serializable: true })
    }
    const assertReadsFail = async (error: object, atPeerUrl = error): Promise<void> => {
      await assert.rejects(read(server.endpoint), error)
      await assert.rejects(read(peerEndpoint), atPeerUrl)
    }
    let from = 0
    const spawnUntil = (line: RegExp): Promise<string> => {
      from = server.log.lines.length
      server.spawn()
      return server.log.waitFor(line, { from, timeoutMs: SOON_MS })
    }

    await t.test('while it catches up', async () => {
      const cut = new Promise<void>((resolve) => {
        cluster.links.onData = (chunk) => {
          if (!chunk.includes(MARKER)) return
          cluster.links.onData = undefined
          cluster.isolate(joiner)
          resolve()
        }
      })
      await Promise.all([cut, spawnUntil(/set initial cluster version/)])
      await assert.rejects(read(peerEndpoint), { code: Code.Unavailable })
    })

    await t.test('after a restart without its peers', async () => {
      await joiner.stop()
      await spawnUntil(/rejecting clients until|serving clients before/)
      await assertReadsFail({ code: Code.Unavailable })
      const body = JSON.stringify({ key: key.toString('base64'), serializable: true })
      assert.equal((await fetch(`${server.clientUrl}/v3/kv/range`, { method: 'POST', body })).status, 503)
      for (const path of ['/v2/keys', '/v2/members', '/readyz'])
        assert.equal((await fetch(server.clientUrl + path)).status, 503, path)
      assert.equal((await fetch(`${server.clientUrl}/livez`)).status, 200)
    })

    await t.test('once it has caught up', async () => {
      cluster.heal()
      await server.log.waitFor(server.program.readyLine, { from, timeoutMs: SOON_MS })
      await assertReadsFail({ text: 'etcdserver: user name is empty' }, { code: Code.Unimplemented })
    })

    await t.test('when it rebuilds its database from its log, without its peers', async () => {
      await joiner.stop()
      await leader.kill()
      rmSync(databaseOf(joiner))
      await spawnUntil(/set initial cluster version/)
      await assert.rejects(read(peerEndpoint), /gRPC status 14:|unknown service/)
      await server.log.waitFor(/serving clients before/, { from, timeoutMs: SOON_MS })
      await assertReadsFail({ text: 'etcdserver: user name is empty' }, { code: Code.Unimplemented })
    })
  },
)
