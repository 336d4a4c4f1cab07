// One scenario for each safety rule of `--initial-cluster-state=auto`. It passes, and fails once the rule is disabled.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { SupervisorPorts } from '@etcd-ts/server'
import { AutoCluster, type Tamper } from './auto-cluster.ts'
import type { Node } from './sim-node.ts'

type Send = SupervisorPorts['peerHttp']['request']
type Members = readonly [Node, Node, Node]

interface Rule {
  readonly rule: string
  readonly scenario: (cluster: AutoCluster, members: Members) => Promise<void>
  readonly plant: Tamper
  readonly violation: RegExp
}

const PATIENCE_MS = 8000

/** Intercepts a member's HTTP requests to its peers. */
function requests(
  intercept: (request: Parameters<Send>[0], send: Send, node: Node) => ReturnType<Send>,
): Tamper {
  return ({ peerHttp }, node) => ({
    peerHttp: { request: (request) => intercept(request, (changed) => peerHttp.request(changed), node) },
  })
}

/** An unreachable URL responds like the member itself, except for the id that it offers. */
const silenceIsEmptiness = requests((request, send, { peerUrl }) =>
  send(request).catch(async () => {
    const own = await send({ ...request, url: `${peerUrl}/members` })
    return {
      ...own,
      headers: {
        ...own.headers,
        'x-etcd-ts-name': undefined,
        'x-etcd-ts-offer': new URL(request.url).hostname.slice(1),
      },
    }
  }),
)

/** Makes the responses of running members to `nodes` wait until the result is called. */
function holdResponses(cluster: AutoCluster, nodes: readonly Node[]): () => void {
  let isHeld = true
  cluster.tampers.push(
    requests(async (request, send, node) => {
      const { clock } = node.process!
      const response = await send(request)
      const waits = (): boolean => isHeld && nodes.includes(node) && response.status === 200
      while (waits()) await clock.sleep(50)
      return response
    }),
  )
  return () => (isHeld = false)
}

const untilOpen = (cluster: AutoCluster, node: Node): Promise<void> =>
  cluster.until(`an identity of ${node.name}`, () => cluster.idOf(node) !== undefined)

const rules: readonly Rule[] = [
  {
    rule: 'an unreachable member may have data',
    async scenario(cluster, [m1, m2, m3]) {
      await cluster.rejoin()
      cluster.network.partition([m1.address, m2.address], [m3.address])
      for (const node of [m1, m2]) cluster.loseVolume(node)
      for (const node of [m1, m2]) cluster.restart(node)
      await cluster.pass(PATIENCE_MS)
    },
    plant: silenceIsEmptiness,
    violation: /second cluster/,
  },
  {
    rule: 'a member that has answered a founder forgets the cluster that it saw before',
    async scenario(cluster, [m1, m2, m3]) {
      const release = holdResponses(cluster, [m2, m3])
      cluster.found()
      await untilOpen(cluster, m1)
      await cluster.pass(2000)
      cluster.loseVolume(m1)
      cluster.restart(m1)
      await untilOpen(cluster, m1)
      release()
      await cluster.rejoin()
    },
    plant: requests((request, send) => send({ ...request, headers: {} })),
    violation: /second cluster/,
  },
  {
    rule: 'an id is lost with its volume',
    async scenario(cluster, [, m2]) {
      cluster.found()
      await untilOpen(cluster, m2)
      cluster.loseVolume(m2)
      await cluster.rejoin()
    },
    plant: () => ({ random: { below: () => 0, bytes: (length) => new Uint8Array(length) } }),
    violation: /whose log is lost/,
  },
  {
    rule: 'an offered id survives a restart',
    async scenario(cluster, [m1, m2, m3]) {
      const release = holdResponses(cluster, [m2, m3])
      cluster.found()
      await untilOpen(cluster, m1)
      for (const node of [m2, m3]) cluster.end(node, 'powerLoss')
      release()
      await cluster.rejoin()
    },
    plant: ({ disk }) => {
      if (disk.exists('/data/member/founding-id')) disk.unlink('/data/member/founding-id')
      return {}
    },
    violation: /one state of all members did not come/,
  },
  {
    rule: 'a member that is only absent keeps its name',
    async scenario(cluster, [, , m3]) {
      await cluster.rejoin()
      cluster.end(m3, 'kill')
      cluster.restart(cluster.addImpostor(m3, 'own'))
      await cluster.pass(PATIENCE_MS)
    },
    plant: silenceIsEmptiness,
    violation: /m3 was displaced/,
  },
  {
    rule: 'a connected member keeps its URL, even if that leads another host to itself',
    async scenario(cluster, [, , m3]) {
      await cluster.rejoin()
      const impostor = cluster.addImpostor(m3, 'same')
      cluster.tampers.push(
        requests((request, send) =>
          send({ ...request, url: request.url.replace(m3.peerUrl, impostor.peerUrl) }),
        ),
      )
      cluster.restart(impostor)
      await cluster.pass(PATIENCE_MS)
    },
    plant: requests(async (request, send) => {
      const response = await send(request)
      return { ...response, headers: { ...response.headers, 'x-etcd-ts-connected': undefined } }
    }),
    violation: /m3 was displaced/,
  },
]

for (const { rule, scenario, plant, violation } of rules) {
  const run = (...plants: Tamper[]): Promise<void> => {
    const cluster = new AutoCluster(1, { members: 3 })
    cluster.tampers.push(...plants)
    return scenario(cluster, cluster.founders as Members)
  }
  void test(rule, async () => {
    await run()
    await assert.rejects(run(plant), violation)
  })
}

void test('an unlisted member that has dialled may have data, however long it is down', async () => {
  const cluster = new AutoCluster(1, { members: 3 })
  const [m1, ...others] = cluster.founders as Members
  await cluster.rejoin()
  cluster.listed.length = 1
  cluster.loseVolume(m1)
  cluster.restart(m1)
  await cluster.pass(PATIENCE_MS)
  for (const node of others) cluster.end(node, 'kill')
  await cluster.pass(30_000)
  assert.equal(m1.phase, 'identifying')
})

void test('so may one that has dialled and cannot be asked, which the reason for waiting names', async () => {
  const cluster = new AutoCluster(1, { members: 3 })
  const [m1, ...others] = cluster.founders as Members
  await cluster.rejoin()
  cluster.listed.length = 1
  const reasons: string[] = []
  cluster.tampers.push(
    requests((request, send) =>
      request.url.startsWith(m1.peerUrl) ? send(request) : Promise.reject(new Error('unreachable')),
    ),
    ({ logger }) => ({
      logger: Object.assign(Object.create(logger) as typeof logger, {
        warn: (_: string, fields?: { reason?: unknown }) => void reasons.push(String(fields?.reason)),
      }),
    }),
  )
  cluster.loseVolume(m1)
  cluster.restart(m1)
  await cluster.pass(PATIENCE_MS)
  for (const node of others) cluster.end(node, 'kill')
  await cluster.pass(30_000)
  assert.equal(m1.phase, 'identifying')
  assert.match(reasons.at(-1)!, new RegExp(`${others[0].peerUrl} has dialled this member`))
})
