// A `new` member responds to its peers before it has an identity. None may take that for "there is no cluster".
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { createServer } from 'node:http'
import { type TestContext, test } from 'node:test'
import { etcdserverpb } from '@etcd-ts/api'
import {
  ClusterProcess,
  ServerProcess,
  etcdReleases,
  findEtcd,
  freeAfter,
  reservePort,
  skipWithout,
  tier,
} from '@etcd-ts/testkit'
import { ours, previous } from '../common/mixed-programs.ts'
import { list, startWaiting } from './auto-members.ts'

/** Starts an empty `new` member with the name and ports of `server`. A silent discovery service keeps it from getting further. */
async function holdAtStart(t: TestContext, { name, clientPort, peerPort }: ServerProcess): Promise<void> {
  const port = await reservePort(t)
  const discovery = createServer().listen(port, '127.0.0.1')
  freeAfter(t, () => discovery.close().closeAllConnections())
  const server = await ServerProcess.create(t, {
    name,
    ports: { client: clientPort, peer: peerPort },
    flags: ['--initial-cluster=', `--discovery=http://127.0.0.1:${port}/token`],
  })
  server.spawn()
  await once(discovery, 'request')
}

void test('a starting member responds with 503, and with nothing that etcd could parse', async (t) => {
  const server = await ServerProcess.create(t)
  await holdAtStart(t, server)
  for (const [method, path] of [
    ['GET', '/members'],
    ['GET', '/version'],
    ['GET', '/downgrade/enabled'],
    ['GET', '/members/hashkv'],
    ['GET', '/raft/probing'],
    ['GET', '/raft/stream/message/1'],
    ['POST', '/raft'],
    ['POST', '/raft/snapshot'],
  ] as const) {
    const response = await fetch(server.peerUrl + path, { method, signal: AbortSignal.timeout(30_000) })
    assert.equal(response.status, 503, path)
    // With those of a waiting `auto` member, it would count as empty.
    assert.deepEqual(
      [...response.headers.keys()].filter((name) => name.startsWith('x-etcd')),
      [],
    )
    // etcd ignores the status of the first three.
    const body = await response.text()
    assert.throws(() => JSON.parse(body), SyntaxError)
  }
})

for (const { title, program } of [
  { title: ours.title, program: ours },
  ...(previous === undefined ? [] : [{ title: previous.title, program: previous }]),
  ...etcdReleases.map((release) => ({ title: `etcd ${release}`, program: findEtcd(release)?.server })),
]) {
  const options = { skip: skipWithout(program, title), ...tier('long', program !== ours) }
  void test(
    `members of ${title} see their cluster behind a wiped member that is starting`,
    options,
    async (t) => {
      const cluster = await ClusterProcess.start(t, { program: program! })
      // Peers are queried in the order of their URLs.
      const [held, wiped, live] = cluster.members.toSorted((a, b) =>
        a.server.peerUrl < b.server.peerUrl ? -1 : 1,
      )
      assert.ok(held !== undefined && wiped !== undefined && live !== undefined)
      await wiped.server.log.waitFor(/published local member/)
      await held.kill()
      await holdAtStart(t, held.server)
      // The restarted member dials the starting one. After an election, the leader also requests its version.
      await live.kill()
      await live.start()
      await cluster.call(etcdserverpb.KVService.Put, { key: Buffer.from('key') })
      await cluster.settled()

      await wiped.kill()
      wiped.wipe()
      wiped.server.spawn()
      assert.notEqual((await wiped.server.exit()).code, 0)
      assert.match(wiped.server.linesOfThisRun().join('\n'), /has already been bootstrapped/)
      assert.ok(live.server.running)
    },
  )
}

void test('an `auto` member does not count a starting `new` member as empty', async (t) => {
  const [founder, held] = [await ServerProcess.create(t), await ServerProcess.create(t, { name: 'm2' })]
  list([founder, held])
  await holdAtStart(t, held)
  await startWaiting(founder, /m2 cannot be reached \(unexpected status 503\)/)
})
