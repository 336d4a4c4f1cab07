// `--force-new-cluster` after a crash, and a crash during it.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { dataPaths, lastEntryOf, openLog, readLog } from '@etcd-ts/data-dir'
import { EntryType } from '@etcd-ts/raft'
import type { SimDisk } from '@etcd-ts/testkit'
import { OperatedCluster } from './operated-cluster.ts'
import { DATA_DIR, WAL_DIR } from './sim-cluster.ts'
import type { Node } from './sim-node.ts'

const paths = dataPaths(DATA_DIR, '')

/** Kills a cluster. The next start of its first member is forced. */
async function lostCluster(): Promise<[OperatedCluster, Node]> {
  const cluster = await OperatedCluster.start({
    flagsAtStart: ({ starts }) => (starts === 2 ? ['--force-new-cluster'] : []),
  })
  for (const node of cluster.nodes) cluster.end(node, 'kill')
  return [cluster, cluster.nodes[0]!]
}

function withDisk<T>({ host }: Node, use: (disk: SimDisk) => T): T {
  const result = host.start().look(use)
  host.end('kill')
  return result
}

void test('a forced member restarts although a torn write had left an entry without its term', async () => {
  const [cluster, node] = await lostCluster()
  withDisk(node, (disk) => {
    const log = openLog(disk, paths)
    const { index, term } = lastEntryOf(log)
    log.wal.append(undefined, [
      { type: EntryType.EntryNormal, index: index + 1, term: term + 1, data: undefined },
    ])
  })
  for (let starts = 0; starts < 2; starts++) {
    cluster.start(node)
    await cluster.until('a cluster of one', () => cluster.isOne())
    cluster.end(node, 'kill')
  }
})

void test('a member that is killed during the sync of the forced removals has committed all of them', async () => {
  const [cluster, node] = await lostCluster()
  cluster.start(node, ({ operation, path, number }) => {
    if (operation === 'write' && path.startsWith(WAL_DIR)) node.process!.dieAtCall(number + 1)
    return undefined
  })
  await cluster.until('the kill', () => !node.isUp)
  cluster.end(node, 'kill')
  const { entries, hardState } = withDisk(node, (disk) => readLog(disk, paths))
  assert.deepEqual(
    [entries.at(-1)?.type, entries.at(-1)?.index],
    [EntryType.EntryConfChange, hardState?.commit],
  )
})
