// @schedule first
// The v2 API in clusters of both programs: the same tree, indexes and events on all members.
import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import {
  type ClusterMember,
  ClusterProcess,
  SeededRandom,
  type ServerProgram,
  eventually,
  ourServer,
  tier,
} from '@etcd-ts/testkit'
import { SOON_MS } from '../common/cluster-faults.ts'
import {
  WRITES_BEFORE_SNAPSHOTS,
  fill,
  ours,
  quickFlags,
  real,
  skipWithoutReal,
} from '../common/mixed-programs.ts'
import { V2Client, type V2EventJson, withoutRemainingTime } from '../v2/v2-client.ts'
import { V2Generator } from '../v2/v2-requests.ts'

const TREE = '/v2/keys/?recursive=true&sorted=true'
const SETTLED = { skip: skipWithoutReal }

function flags(program: ServerProgram): string[] {
  return [...quickFlags(program), '--enable-v2']
}

function clientsOf(t: TestContext, cluster: ClusterProcess): V2Client[] {
  return cluster.members.map((member) => new V2Client(t, member.server.clientUrl))
}

/** Sends random requests sequentially, round-robin across the members. */
async function write(clients: readonly V2Client[], seed: number, count: number): Promise<void> {
  const generator = new V2Generator(new SeededRandom(seed))
  for (let i = 0; i < count; i++) {
    const { body } = await clients[i % clients.length]!.ask(generator.next())
    const index = Number(/"modifiedIndex":(\d+)/.exec(body)?.[1] ?? 0)
    if (index > 0) generator.saw(index)
  }
}

/** Masks the remaining TTLs, which depend on the time of the request. */
function withoutTtl(body: string): string {
  return body.replace(/"ttl":\d+/g, '"ttl":0')
}

/** The tree and its index, which must be the same on all members. */
async function assertEqualTrees(cluster: ClusterProcess, clients: readonly V2Client[]): Promise<string> {
  await cluster.settled(SOON_MS)
  const answers = await Promise.all(
    clients.map(async (client) => {
      const { status, headers, body } = await client.ask({ method: 'GET', path: TREE })
      return { status, index: headers['x-etcd-index'], body: withoutTtl(body) }
    }),
  )
  for (const [i, answer] of answers.entries())
    assert.deepEqual(answer, answers[0], `${cluster.members[i]!.name} and ${cluster.members[0]!.name}`)
  return answers[0]!.body
}

/** The store's counters of logged requests, which are equal on members that started together. */
async function changesOf(client: V2Client): Promise<Record<string, number>> {
  const { body } = await client.ask({ method: 'GET', path: '/v2/stats/store' })
  const { getsSuccess, getsFail, watchers, ...changes } = JSON.parse(body) as Record<string, number>
  void [getsSuccess, getsFail, watchers]
  return changes
}

/** Lets a few nodes expire under a certain leader. They disappear at the same indexes on all members. */
async function letLivesEnd(
  cluster: ClusterProcess,
  clients: readonly V2Client[],
  leader: ClusterMember,
): Promise<void> {
  await cluster.moveLeader(leader)
  const streams = await Promise.all(
    clients.map((client) => client.wait('/v2/keys/?wait=true&recursive=true&stream=true')),
  )
  for (let i = 0; i < 6; i++)
    await clients[i % clients.length]!.event('PUT', `/v2/keys/short/${i}`, `value=${i}&ttl=1`)
  const expiriesOf = ({ lines }: (typeof streams)[number]): V2EventJson[] =>
    lines.map(withoutRemainingTime).filter(({ action }) => action === 'expire')
  await eventually('lives to end', SOON_MS, () =>
    Promise.resolve(streams.every((stream) => expiriesOf(stream).length >= 6) || undefined),
  )
  for (const stream of streams) {
    assert.deepEqual(expiriesOf(stream), expiriesOf(streams[0]!))
    stream.close()
  }
}

for (const { host, guest, title } of [
  { host: real, guest: ours, title: 'a member of ours in a cluster of real etcd' },
  { host: ours, guest: real, title: 'a member of real etcd in a cluster of ours' },
]) {
  for (const catchUp of ['log', 'snapshot'] as const) {
    const options = { ...SETTLED, ...tier('long', catchUp === 'log' || host === ours) }
    void test(`${title} has the v2 tree after it caught up by ${catchUp}`, options, async (t) => {
      const cluster = await ClusterProcess.start(t, { size: 2, program: host, flags })
      await write(clientsOf(t, cluster), 5, 300)
      if (catchUp === 'snapshot') {
        // More than a megabyte with its event: such a store travels apart from the rest of its message.
        await clientsOf(t, cluster)[0]!.event('PUT', '/v2/keys/_large', `value=${'x'.repeat(600_000)}`)
        await fill(t, cluster, WRITES_BEFORE_SNAPSHOTS)
      }
      const member = await cluster.join({ program: guest })
      if (catchUp === 'snapshot') await member.receivedSnapshot()
      const clients = clientsOf(t, cluster)
      await assertEqualTrees(cluster, clients)
      await write(clients, 6, 150)
      await assertEqualTrees(cluster, clients)
      const changes = await Promise.all(clients.map(changesOf))
      for (const counted of changes) assert.deepEqual(counted, changes[0])
      await letLivesEnd(cluster, clients, member)
      await letLivesEnd(cluster, clients, cluster.members[0]!)
      const before = await assertEqualTrees(cluster, clients)
      await member.server.restart()
      assert.equal(await assertEqualTrees(cluster, clients), before)
    })
  }
}

void test(
  'users and roles created through one member count on all, of either program',
  { ...SETTLED, ...tier('long') },
  async (t) => {
    const cluster = await ClusterProcess.start(t, { programs: [real, ours, real], flags })
    const clients = clientsOf(t, cluster)
    const [theirs, oursOne] = clients as [V2Client, V2Client]
    const basic = (text: string): string => `Basic ${Buffer.from(text).toString('base64')}`
    const root = basic('root:pw')
    const put = async (client: V2Client, path: string, json: object): Promise<void> => {
      const body = [JSON.stringify(json), 'application/json'] as const
      const answer = await client.ask({ method: 'PUT', path: `/v2/auth/${path}`, body, authorization: root })
      assert.ok(answer.status < 300, answer.body)
      await cluster.settled(SOON_MS)
    }
    const permissions = { kv: { read: ['/a/*'], write: ['/a/b'] } }
    await put(theirs, 'users/root', { user: 'root', password: 'pw' })
    await put(oursOne, 'roles/some', { role: 'some', permissions })
    await put(oursOne, 'users/alice', { user: 'alice', password: 'alice', roles: ['some'] })
    await put(theirs, 'roles/other', { role: 'other', permissions: { kv: { read: ['/o'], write: null } } })
    await put(theirs, 'users/bob', { user: 'bob', password: 'bob', roles: ['other'] })
    await put(oursOne, 'roles/guest', { role: 'guest', permissions: { kv: { read: null, write: null } } })
    await put(oursOne, 'enable', {})
    await put(theirs, 'users/alice', { user: 'alice', grant: ['other'] })
    await put(oursOne, 'users/bob', { user: 'bob', password: 'changed' })
    for (const client of clients) {
      const statusOf = async (method: string, path: string, user?: string): Promise<number> => {
        const authorization = user === undefined ? {} : { authorization: basic(user) }
        return (await client.ask({ method, path: `/v2/keys${path}`, ...authorization })).status
      }
      assert.equal(await statusOf('GET', '/a/b'), 401)
      assert.equal(await statusOf('GET', '/a/b', 'alice:wrong'), 401)
      assert.equal(await statusOf('PUT', '/a/c', 'alice:alice'), 401)
      assert.ok((await statusOf('PUT', '/a/b', 'alice:alice')) < 300)
      await cluster.settled(SOON_MS)
      assert.equal(await statusOf('GET', '/a/b', 'alice:alice'), 200)
      assert.equal(await statusOf('GET', '/o', 'alice:alice'), 404)
      assert.equal(await statusOf('GET', '/o', 'bob:bob'), 401)
      assert.equal(await statusOf('GET', '/o', 'bob:changed'), 404)
      assert.equal(await statusOf('GET', '/', 'root:pw'), 200)
    }
    const off = await theirs.ask({ method: 'DELETE', path: '/v2/auth/enable', authorization: root })
    assert.equal(off.status, 200)
    await assertEqualTrees(cluster, clients)
  },
)

void test(
  'a cluster is replaced member by member, there and back, and keeps its v2 tree',
  { ...SETTLED, ...tier('long') },
  async (t) => {
    const cluster = await ClusterProcess.start(t, { program: real, flags })
    await write(clientsOf(t, cluster), 7, 200)
    for (const [i, program] of [ours, ours, ours, real, real, real].entries()) {
      const clients = clientsOf(t, cluster)
      const before = await assertEqualTrees(cluster, clients)
      await cluster.join({ program })
      await cluster.remove(cluster.members[0]!)
      const others = clientsOf(t, cluster)
      assert.equal(await assertEqualTrees(cluster, others), before)
      await write(others, 8 + i, 60)
    }
    assert.ok(cluster.members.every(({ program }) => program.title !== ourServer().title))
    await assertEqualTrees(cluster, clientsOf(t, cluster))
  },
)
