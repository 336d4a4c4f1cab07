// Clusters in which some disks are full.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { type Codec, etcdserverpb } from '@etcd-ts/api'
import { type SimFaults, seeds, toBytes, underSeed } from '@etcd-ts/testkit'
import { ClusterSimulation } from './cluster-simulation-run.ts'
import { SimCluster } from './sim-cluster.ts'
import type { Node } from './sim-node.ts'

const { DeleteRange, Put, Range } = etcdserverpb.KVService
const { Defragment, Snapshot } = etcdserverpb.MaintenanceService
const GIB = 1024 ** 3
const FULL = /the disk of member \w+ is full/

async function startCluster(seed: number, flags: readonly string[] = []): Promise<SimCluster> {
  const cluster = new SimCluster(seed, { members: 3, flags })
  cluster.found()
  await cluster.rejoin()
  return cluster
}

/** @returns the error message, which is empty on success */
async function call<Message, Init>(
  cluster: SimCluster,
  node: Node,
  method: { readonly path: string; readonly request: Codec<Message, Init> },
  request: Init,
): Promise<string> {
  const reply = await cluster.settle(
    method.path,
    node.running!.call(method.path, method.request.encode(request)),
  )
  return reply!.status.message
}

function put(cluster: SimCluster, node: Node, key = 'key'): Promise<string> {
  return call(cluster, node, Put, { key: toBytes(key), value: new Uint8Array(300) })
}

function setSpace({ parts }: Node, freeBytes: number, totalBytes = 100 * GIB): void {
  parts.disk.space = () => ({ freeBytes, totalBytes })
  parts.diskGuard.measure()
}

void test('a leader with a full disk hands over, and goes on appending what the others write', async () => {
  const cluster = await startCluster(1)
  const full = cluster.leader!
  setSpace(full, GIB / 10)
  assert.match(await put(cluster, full), FULL)
  await cluster.until('another leader', () => cluster.leader !== full && cluster.isOne())
  for (const node of cluster.nodes.filter((other) => other !== full))
    assert.equal(await put(cluster, node), '')
  assert.equal(await call(cluster, full, DeleteRange, { key: toBytes('key') }), '')
  assert.equal(full.parts.store.revision, 4)
  setSpace(full, GIB)
  assert.equal(await put(cluster, full), '')
  assert.ok(cluster.nodes.every(({ parts }) => !parts.alarms.noSpace))
})

void test('the leadership stays where it is if all disks are full', async () => {
  const cluster = await startCluster(1)
  const { elections } = cluster.counts
  for (const node of cluster.nodes) setSpace(node, GIB / 10)
  await cluster.pass(5000)
  assert.equal(cluster.counts.elections, elections)
})

void test('a disk with little room keeps only the WAL segments that a restart needs', async () => {
  const cluster = new SimCluster(1, {
    members: 1,
    flags: ['--max-wals=5'],
    ports: () => ({ walSegmentBytes: 1000 }),
  })
  cluster.found()
  await cluster.rejoin()
  const node = cluster.leader!
  const segments = (): number =>
    node.parts.disk.list('/data/member/wal').filter((name) => name.endsWith('.wal')).length
  while (segments() < 5) await put(cluster, node)
  setSpace(node, GIB / 10)
  await cluster.until('a purge', () => segments() <= 2, 5000)
})

void test('the default reserve leaves healthy disks alone, and a negative one turns it off', async () => {
  const cluster = await startCluster(1)
  const node = cluster.leader!
  for (const [freeBytes, totalBytes] of [
    [GIB, 1000 * GIB],
    [GIB / 10, GIB],
    [GIB / 100, GIB / 64],
    [Infinity, Infinity],
  ] as const) {
    setSpace(node, freeBytes, totalBytes)
    assert.equal(await put(cluster, node), '', `${freeBytes} of ${totalBytes}`)
  }
  const unguarded = await startCluster(1, ['--disk-reserve-bytes=-1'])
  setSpace(unguarded.leader!, 0)
  assert.equal(await put(unguarded, unguarded.leader!), '')
})

void test('a disk that was nearly full at the start has a smaller reserve, until it has had more room', async () => {
  const cluster = new SimCluster(1, {
    members: 1,
    ports: (_, { disk }) => ({
      disk: Object.assign(disk, { space: () => ({ freeBytes: GIB / 10, totalBytes: 100 * GIB }) }),
    }),
  })
  cluster.found()
  await cluster.rejoin()
  const node = cluster.leader!
  assert.equal(await put(cluster, node), '')
  setSpace(node, GIB / 50)
  assert.match(await put(cluster, node), FULL)
  setSpace(node, 10 * GIB)
  setSpace(node, GIB / 10)
  assert.match(await put(cluster, node), FULL)
})

/** @returns the error message, which is empty on success */
function saveSnapshot(cluster: SimCluster, node: Node): Promise<string | undefined> {
  const ended = new Promise<string | undefined>((resolve) => {
    const stream = node.running!.open(
      Snapshot.path,
      () => undefined,
      (status) => resolve(status?.message),
    )
    stream.send(new Uint8Array())
  })
  return cluster.settle('a snapshot', ended)
}

for (const { name, request } of [
  { name: 'a snapshot', request: saveSnapshot },
  {
    name: 'a defragmentation',
    request: (cluster: SimCluster, node: Node) => call(cluster, node, Defragment, {}),
  },
]) {
  void test(`${name} fails if its own commit is the first to find the disk full`, async () => {
    const cluster = new SimCluster(1, { members: 1 })
    let isFull = false
    const node = cluster.nodes[0]!
    cluster.start(node, ({ operation }) =>
      isFull && operation === 'commit' ? { code: 'ENOSPC' } : undefined,
    )
    await cluster.rejoin()
    await cluster.pass(1000)
    isFull = true
    assert.match((await request(cluster, node)) ?? '', /is full: ENOSPC/)
    isFull = false
    await cluster.until('room', () => node.parts.diskGuard.problem === undefined)
    await cluster.until('the end of the export', () => node.parts.metrics.mvcc.dbOpenReadTransactions === 0)
    assert.equal(await put(cluster, node), '')
  })
}

void test('a disk that fills at once stops neither the cluster nor its member, which catches up later, for each seed', async () => {
  for (const seed of seeds({ ci: 2, local: 2, long: 4, lowMax: 4 })) {
    await underSeed(seed, async () => {
      const cluster = new SimCluster(seed, { members: 3 })
      let full: Node | undefined
      // With an odd seed, the WAL has a disk of its own.
      const faultsOf =
        (node: Node): SimFaults =>
        ({ operation, path }) =>
          node === full &&
          /write|commit|rename/.test(operation) &&
          (seed % 2 === 0 || !path.includes('/wal/'))
            ? { code: 'ENOSPC', doneBytes: 10 }
            : undefined
      for (const node of cluster.nodes) cluster.start(node, faultsOf(node))
      await cluster.rejoin()
      const first = (full = cluster.leader!)
      const other = cluster.nodes.find((node) => node !== first)!
      await put(cluster, other)
      await cluster.until('another leader', () => cluster.leader !== first && other.loop.leader !== 0n)
      for (let i = 0; i < 60; i++) assert.equal(await put(cluster, other, `key ${i}`), '')
      assert.match(await put(cluster, first), /is full: .*ENOSPC/)
      if (seed % 2 === 0)
        assert.match(
          await call(cluster, first, Range, { key: toBytes('key') }),
          /is full: it has fallen behind/,
        )
      full = undefined
      await cluster.until('one state', () => cluster.isOne() && first.parts.diskGuard.problem === undefined)
      assert.equal(await put(cluster, first), '')
      assert.equal(first.starts, 1)
    })
  }
})

void test('clusters whose disks fill up during other faults give the responses of the model, for each seed', async () => {
  for (const seed of seeds({ ci: 2, local: 2, long: 4, lowMax: 4 })) {
    await underSeed(seed, async () => {
      const simulation = new ClusterSimulation(seed)
      const { cluster } = simulation
      const { random, clock } = cluster
      const start = cluster.start.bind(cluster)
      let episodes = 12
      cluster.start = (node) => {
        let fullUntilMs = 0
        start(node, ({ operation }) => {
          // A start that finds no room fails, as it should.
          if (node.running === undefined || !/write|commit|rename|install/.test(operation)) return undefined
          const nowMs = clock.monotonicMs()
          if (nowMs >= fullUntilMs && simulation.counts.size > 0 && random.chance(0.02) && episodes-- > 0)
            fullUntilMs = nowMs + random.pick([1, 300, 1500])
          if (nowMs >= fullUntilMs || random.chance(0.2)) return undefined
          return { code: random.pick(['ENOSPC', 'EDQUOT'] as const), doneBytes: random.below(100) }
        })
      }
      await simulation.survive()
    })
  }
})
