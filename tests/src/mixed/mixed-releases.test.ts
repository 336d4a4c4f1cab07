// @schedule first
// Every step of a migration, with every release of etcd. It is the table in docs/operations/migrating.md.
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, test } from 'node:test'
import { etcdReleases, findEtcd, repositoryRoot, seeds, skipWithout, tier, underSeed } from '@etcd-ts/testkit'
import { ours } from '../common/mixed-programs.ts'
import { MixedCluster } from './mixed-cluster.ts'

/** Steps by name, in the order in which they run on one cluster. */
type Steps = Readonly<Record<string, (cluster: MixedCluster) => Promise<void>>>

const fromEtcd: Steps = {
  'etcd-ts joins and catches up from the log': (cluster) => cluster.joinByLog(ours),
  'etcd-ts leads': (cluster) => cluster.lead(ours),
  'etcd-ts sends a snapshot to an etcd member that was down': (cluster) => cluster.lagBehind(cluster.etcd),
  'etcd-ts receives a snapshot after it was down': async (cluster) => {
    await cluster.lead(cluster.etcd)
    await cluster.lagBehind(ours)
  },
  'etcd-ts joins and catches up from a snapshot': (cluster) => cluster.joinBySnapshot(ours),
  "etcd-ts takes over the last etcd member's data directory": async (cluster) => {
    await cluster.replaceInPlace(ours)
    await cluster.lead(ours)
    await cluster.assertVersion(cluster.release)
  },
  'etcd returns in place, after `etcdutl migrate`': async (cluster) => {
    await cluster.replaceInPlace(cluster.etcd)
    await cluster.lead(cluster.etcd)
  },
  'etcd returns by `member remove` and `member add`': async (cluster) => {
    await cluster.lead(ours)
    await cluster.replaceAll(cluster.etcd)
    await cluster.assertVersion(cluster.release)
  },
}

const fromOurs: Steps = {
  'etcd joins and catches up from the log': (cluster) => cluster.joinByLog(cluster.etcd),
  'etcd joins and catches up from a snapshot': async (cluster) => {
    await cluster.lead(ours)
    await cluster.joinBySnapshot(cluster.etcd)
    await cluster.assertVersion(cluster.ourVersion)
  },
  'etcd leads': async (cluster) => {
    await cluster.lead(cluster.etcd)
    await cluster.assertVersion(cluster.release)
  },
  'etcd takes over a data directory, after `etcdutl migrate`': async (cluster) => {
    await cluster.replaceInPlace(cluster.etcd)
    await cluster.lead(cluster.etcd)
  },
}

void describe('migration', { concurrency: 2 }, () => {
  for (const release of etcdReleases) {
    const etcd = findEtcd(release)?.server
    for (const [title, first, steps] of [
      [`a cluster of etcd ${release} moves to etcd-ts and back`, etcd, fromEtcd],
      [`a cluster of etcd-ts moves to etcd ${release}`, ours, fromOurs],
    ] as const) {
      const options = {
        skip: skipWithout(etcd, `etcd ${release}`),
        ...tier('long', release !== etcdReleases.at(-1)),
      }
      for (const seed of seeds({ ci: 1, local: 1 })) {
        void test(`${title}, seed ${seed}`, options, (t) =>
          underSeed(seed, async () => {
            const cluster = await MixedCluster.start(t, { release, etcd: etcd!, first: first!, seed })
            for (const [name, step] of Object.entries(steps)) {
              try {
                await step(cluster)
                await cluster.check()
              } catch (cause) {
                throw new Error(`failed step: ${name}`, { cause })
              }
            }
            t.diagnostic(await cluster.finish())
          }),
        )
      }
    }
  }
})

void test('the tables in tests/README.md list these steps and releases', () => {
  const page = readFileSync(join(repositoryRoot, 'tests', 'README.md'), 'utf8')
  const tables = page
    .split('\n\n')
    .filter((paragraph) => paragraph.startsWith('| in a cluster that began as'))
    .map((table) => table.trim().split('\n').map(cellsOf))
  assert.deepEqual(
    tables.map(([head, , ...rows]) => ({ releases: head?.slice(1), steps: rows.map(([name]) => name) })),
    [fromEtcd, fromOurs].map((steps) => ({ releases: etcdReleases, steps: Object.keys(steps) })),
  )
})

function cellsOf(row: string): string[] {
  return row.slice('| '.length, -' |'.length).split(' | ')
}
