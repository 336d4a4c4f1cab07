// The v2 API of three members. All members show the same events and expiries, even while leaders change and
// members fail.
import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { setTimeout } from 'node:timers/promises'
import { type ClusterMember, ClusterProcess, type ServerProgram, eventually, tier } from '@etcd-ts/testkit'
import { SOON_MS, faultFlags } from '../common/cluster-faults.ts'
import { V2Client, type V2EventJson, withoutRemainingTime } from './v2-client.ts'

const WRITES = 60
const TREE = '/v2/keys/?recursive=true&sorted=true'

async function startCluster(t: TestContext): Promise<ClusterProcess> {
  const flags = (program: ServerProgram): string[] => [...faultFlags(program), '--enable-v2']
  return ClusterProcess.start(t, { flags })
}

function clientOf(t: TestContext, member: ClusterMember): V2Client {
  return new V2Client(t, member.server.clientUrl)
}

/** Long-polls a member for one event at a time, continuing from the last index, and reconnects after a failure. */
class Follower {
  readonly events: V2EventJson[] = []
  readonly #client: V2Client
  #next: number
  #isStopped = false
  readonly ended: Promise<void>

  constructor(client: V2Client, first: number) {
    this.#client = client
    this.#next = first
    this.ended = this.#run()
  }

  stop(): void {
    this.#isStopped = true
  }

  async #run(): Promise<void> {
    while (!this.#isStopped) {
      try {
        const path = `/v2/keys/?wait=true&recursive=true&waitIndex=${this.#next}`
        const { status, body } = await this.#client.ask({ method: 'GET', path })
        assert.equal(status, 200, body)
        if (body === '') continue // ended without an event, as when the member stops
        const event = JSON.parse(body) as V2EventJson
        this.events.push(event)
        this.#next = event.node.modifiedIndex + 1
      } catch (error) {
        if (error instanceof assert.AssertionError) throw error
        await setTimeout(20) // the member is down
      }
    }
  }
}

/** Tries a request on each member until one responds. */
async function persist(
  clients: readonly V2Client[],
  first: number,
  path: string,
  form: string,
): Promise<V2EventJson> {
  let turn = first
  return eventually(`an answer to ${path}`, SOON_MS, async () => {
    const client = clients[turn++ % clients.length]!
    return client.event('PUT', path, form).catch(() => undefined)
  })
}

/**
 * Asserts that all members have the same tree, once all have applied the same log.
 *
 * @returns the tree without the remaining TTLs, which change between responses
 */
async function assertEqualTrees(cluster: ClusterProcess, clients: readonly V2Client[]): Promise<string> {
  await cluster.settled(SOON_MS)
  const answers = await Promise.all(clients.map((client) => client.ask({ method: 'GET', path: TREE })))
  const trees = answers.map(({ body }) => body.replace(/"ttl":\d+/g, '"ttl":0'))
  for (const [i, { status, headers }] of answers.entries()) {
    assert.equal(status, 200)
    assert.deepEqual([trees[i], headers['x-etcd-index']], [trees[0], answers[0]!.headers['x-etcd-index']])
  }
  return trees[0]!
}

void test('who waits at any member is told the same, in order, while leaders are moved and killed', async (t) => {
  const cluster = await startCluster(t)
  const clients = cluster.members.map((member) => clientOf(t, member))
  const { headers } = await clients[0]!.ask({ method: 'GET', path: '/v2/keys/' })
  const first = Number(headers['x-etcd-index']) + 1
  const followers = cluster.members.map((member) => new Follower(clientOf(t, member), first))

  const acknowledged: V2EventJson[] = []
  for (let i = 0; i < WRITES; i++) {
    if (i === 15) await cluster.moveLeader((await cluster.followers())[0]!)
    const fallen = i === 30 ? await cluster.leader() : undefined
    await fallen?.kill()
    acknowledged.push(await persist(clients, i, `/v2/keys/dir/${i % 7}`, `value=${i}`))
    if (i === 45) await cluster.start()
  }
  await cluster.settled(SOON_MS)
  const last = acknowledged.at(-1)!.node.modifiedIndex
  await eventually('the followers to have all', SOON_MS, () => {
    const have = followers.every(({ events }) => (events.at(-1)?.node.modifiedIndex ?? 0) >= last)
    return Promise.resolve(have || undefined)
  })
  for (const follower of followers) follower.stop()
  const [one, ...others] = followers.map(({ events }) => events)
  for (const events of others) assert.deepEqual(events, one)
  // A request without a response may also have taken effect.
  const told = new Set(one!.map((event) => JSON.stringify(event)))
  for (const event of acknowledged) assert.ok(told.has(JSON.stringify(event)), JSON.stringify(event))
  await assertEqualTrees(cluster, clients)
  await persist(clients, 0, '/v2/keys/end', 'value=')
  await Promise.all(followers.map(({ ended }) => ended))
})

/** On a busy machine, a renewal may take seconds. */
const LIFE_S = 15

/**
 * Keeps refreshing a key's TTL.
 * @returns the number of refreshes, once the last has completed
 */
async function refreshUntil(signal: AbortSignal, client: V2Client): Promise<number> {
  let count = 0
  while (!signal.aborted) {
    await client.event('PUT', '/v2/keys/kept', `refresh=true&prevExist=true&ttl=${LIFE_S}`)
    count++
    await setTimeout(400, undefined, { signal }).catch(() => undefined)
  }
  return count
}

void test(
  'lives end once, on all members at the same index, whoever leads; not early, and not when they are refreshed',
  tier('long'),
  async (t) => {
    const cluster = await startCluster(t)
    const clients = cluster.members.map((member) => clientOf(t, member))
    const streams = await Promise.all(
      clients.map((client) => client.wait('/v2/keys/?wait=true&recursive=true&stream=true')),
    )
    const endsAfter = new Map<string, number>()
    for (let i = 0; i < 20; i++) {
      const event = await clients[i % 3]!.event('PUT', `/v2/keys/short/${i}`, `value=${i}&ttl=${LIFE_S}`)
      endsAfter.set(event!.node.key!, Date.parse(event!.node.expiration!))
    }
    await clients[0]!.event('PUT', '/v2/keys/kept', `value=x&ttl=${LIFE_S}`)
    const isOver = new AbortController()
    const refreshed = refreshUntil(isOver.signal, clients[1]!)
    await cluster.moveLeader((await cluster.followers())[0]!)
    const expiriesOf = ({ lines }: (typeof streams)[number]): V2EventJson[] =>
      lines.map(withoutRemainingTime).filter(({ action }) => action === 'expire')
    const arrived = new Map<string, number>()
    await eventually('all lives to end', SOON_MS, () => {
      for (const { node } of expiriesOf(streams[0]!))
        if (!arrived.has(node.key!)) arrived.set(node.key!, Date.now())
      return Promise.resolve(streams.every((stream) => expiriesOf(stream).length >= 20) || undefined)
    })
    isOver.abort()
    assert.ok((await refreshed) > 0)
    const expected = expiriesOf(streams[0]!)
    for (const stream of streams) assert.deepEqual(expiriesOf(stream), expected)
    assert.deepEqual(new Set(expected.map(({ node }) => node.key)), new Set(endsAfter.keys()))
    for (const [key, atMs] of endsAfter) assert.ok(arrived.get(key)! >= atMs, `${key} ended early`)
    for (const stream of streams) stream.close()
  },
)

void test('lives go on ending after the leader was killed and after a restart', tier('long'), async (t) => {
  const cluster = await startCluster(t)
  const clients = cluster.members.map((member) => clientOf(t, member))
  await clients[0]!.event('PUT', '/v2/keys/a', 'value=1&ttl=3')
  await (await cluster.leader()).kill()
  await persist(clients, 0, '/v2/keys/b', 'value=1&ttl=2')
  await cluster.kill()
  await cluster.start()
  await eventually('both to be gone', SOON_MS, async () => {
    const answers = await Promise.all(clients.map((client) => client.ask({ method: 'GET', path: TREE })))
    return answers.every(({ body }) => !body.includes('"value"')) || undefined
  })
  await assertEqualTrees(cluster, clients)
})

void test('one of many concurrent creations succeeds; in-order keys are unique and in order', async (t) => {
  const cluster = await startCluster(t)
  const clients = cluster.members.flatMap((member) => [clientOf(t, member), clientOf(t, member)])
  for (let round = 0; round < 20; round++) {
    const made = await Promise.all(
      clients.map((client, i) => client.event('PUT', `/v2/keys/lock/${round}`, `value=${i}&prevExist=false`)),
    )
    const winners = made.flatMap((event, i) => (event === undefined ? [] : [i]))
    assert.equal(winners.length, 1)
    const { node } = (await clients[0]!.event('GET', `/v2/keys/lock/${round}?quorum=true`))!
    assert.equal(node.value, String(winners[0]))
  }
  const posted = await Promise.all(
    Array.from({ length: 60 }, (_, i) =>
      clients[i % clients.length]!.event('POST', '/v2/keys/queue', `value=${i}`),
    ),
  )
  const { node } = (await clients[0]!.event('GET', '/v2/keys/queue?sorted=true&quorum=true'))!
  const inOrder = posted.map((event) => event!.node).toSorted((a, b) => a.createdIndex - b.createdIndex)
  assert.deepEqual(node.nodes, inOrder)
  for (const { key, createdIndex } of inOrder)
    assert.equal(key, `/queue/${String(createdIndex).padStart(20, '0')}`)
})

void test(
  'a member that was away for long gets the tree and its history by snapshot, and keeps them',
  tier('long'),
  async (t) => {
    const cluster = await startCluster(t)
    const clients = cluster.members.map((member) => clientOf(t, member))
    const away = (await cluster.followers())[0]!
    const isAway = cluster.members.indexOf(away)
    const there = clients.filter((_, i) => i !== isAway)
    await there[0]!.event('PUT', '/v2/keys/deep/er/file', 'value=kept&ttl=5000')
    await away.kill()
    for (let i = 0; i < 400; i++)
      await there[i % 2]!.event(
        'PUT',
        `/v2/keys/many/${i % 40}`,
        `value=${i}${i % 5 === 0 ? '&ttl=4000' : ''}`,
      )
    await there[0]!.event('DELETE', '/v2/keys/many/7')
    await away.start()
    await away.receivedSnapshot()
    const tree = await assertEqualTrees(cluster, clients)
    assert.match(tree, /"key":"\/deep\/er\/file","value":"kept","expiration"/)
    const { headers } = await clients[0]!.ask({ method: 'GET', path: '/v2/keys/' })
    const past = Number(headers['x-etcd-index']) - 300
    const fromPast = async (): Promise<string[]> => {
      const path = `/v2/keys/many?wait=true&recursive=true&waitIndex=${past}`
      return Promise.all(clients.map(async (client) => (await client.ask({ method: 'GET', path })).body))
    }
    const [told, ...others] = await fromPast()
    assert.match(told!, new RegExp(`"modifiedIndex":${past},`))
    for (const other of others) assert.equal(other, told)

    // The member that was away reports the next change like the others.
    const waits = await Promise.all(
      clients.map((client) => client.wait('/v2/keys/many?wait=true&recursive=true')),
    )
    const change = await there[0]!.event('PUT', '/v2/keys/many/7', 'value=again')
    await eventually('the change', SOON_MS, () =>
      Promise.resolve(waits.every(({ isEnded }) => isEnded) || undefined),
    )
    for (const { lines } of waits)
      assert.deepEqual(
        lines.map((line) => JSON.parse(line) as unknown),
        [change],
      )

    await cluster.kill()
    await cluster.start()
    const after = await assertEqualTrees(cluster, clients)
    assert.ok(after.includes('"key":"/many/7","value":"again"'))
    assert.deepEqual(await fromPast(), [told, ...others])
  },
)

void test(
  'concurrent changes of users and roles through all members all take effect',
  tier('long'),
  async (t) => {
    const cluster = await startCluster(t)
    const clients = cluster.members.flatMap((member) => [0, 1, 2, 3].map(() => clientOf(t, member)))
    const put = async (client: V2Client, path: string, json: object): Promise<string> => {
      const body = [JSON.stringify(json), 'application/json'] as const
      const answer = await client.ask({ method: 'PUT', path: `/v2/auth/${path}`, body })
      assert.ok(answer.status < 300, answer.body)
      return answer.body
    }
    await put(clients[0]!, 'roles/shared', { role: 'shared' })
    await put(clients[0]!, 'users/alice', { user: 'alice', password: 'pw' })
    await cluster.settled()
    await Promise.all(
      clients.flatMap((client, i) => [
        put(client, 'roles/shared', {
          role: 'shared',
          grant: { kv: { read: [`/read/${i}`], write: [`/write/${i}`] } },
        }),
        put(client, 'users/alice', { user: 'alice', grant: [`role ${i}`] }),
        put(client, `roles/own${i}`, { role: `own${i}` }),
      ]),
    )
    await cluster.settled()
    const expected = (kind: string): string[] => clients.map((_, i) => `/${kind}/${i}`).toSorted()
    for (const client of clients) {
      const { body } = await client.ask({ method: 'GET', path: '/v2/auth/roles/shared' })
      const { permissions } = JSON.parse(body) as { permissions: { kv: { read: string[]; write: string[] } } }
      assert.deepEqual(permissions.kv, { read: expected('read'), write: expected('write') })
      const roles = await client.ask({ method: 'GET', path: '/v2/auth/roles' })
      assert.equal((JSON.parse(roles.body) as { roles: unknown[] }).roles.length, clients.length + 2)
    }
    // Exactly one request creates the key, whichever members receive them.
    const made = await Promise.all(
      clients.map(async (client) => {
        const body = ['{"role":"once"}', 'application/json'] as const
        return (await client.ask({ method: 'PUT', path: '/v2/auth/roles/once', body })).status
      }),
    )
    assert.equal(made.filter((status) => status === 201).length, 1)
    assert.equal(made.filter((status) => status === 409).length, clients.length - 1)
  },
)
