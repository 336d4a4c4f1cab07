// Clusters in which some disks are full.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { type Codec, etcdserverpb } from '@etcd-ts/api'
import { type SimFaults, seeds, toBytes, underSeed } from '@etcd-ts/testkit'
import { SimCluster } from './sim-cluster.ts'
import type { Node } from './sim-node.ts'

const { DeleteRange, Put } = etcdserverpb.KVService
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

void test('a disk that fills at once stops neither the cluster nor its member, which catches up later', async () => {
  for (const seed of seeds({ ci: 4, local: 2 })) {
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
      full = undefined
      await cluster.until('one state', () => cluster.isOne() && first.parts.diskGuard.problem === undefined)
      assert.equal(await put(cluster, first), '')
      assert.equal(first.starts, 1)
    })
  }
})
