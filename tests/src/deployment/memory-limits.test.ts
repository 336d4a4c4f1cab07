// The memory limit that a member derives from its cgroup. The files are copies in a private namespace, so that both
// versions of cgroups are tested on any host.
import assert from 'node:assert/strict'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { test } from 'node:test'
import { ServerProcess, makeTempDir, ourServer, ourPrograms, skipWithout, tier } from '@etcd-ts/testkit'
import { MEBIBYTE } from '../common/process-memory.ts'
import { scrape } from '../hostile/gauges.ts'
import { missingForPrivateHost } from './private-host.ts'

const missing = missingForPrivateHost()
const skip = skipWithout(missing === undefined, missing ?? '')
const MOUNT = 'mount --bind "$0" /sys/fs/cgroup && mount --bind "$0/own" /proc/$$/cgroup && exec "$@"'

const REPORT_HEAP = `if (require('worker_threads').isMainThread)
  require('fs').writeFileSync(__dirname + '/heap', String(require('v8').getHeapStatistics().heap_size_limit))`

const v1 = (directory: string): Record<string, number> => ({
  [`${directory}/memory.soft_limit_in_bytes`]: 128,
  [`${directory}/memory.limit_in_bytes`]: 1024,
})

for (const [i, { name, own, mebibytes }] of [
  { name: 'the hard limit of cgroup v1', own: '4:memory:/etcd', mebibytes: v1('memory/etcd') },
  {
    name: 'the hard limit of a container with cgroup v1',
    own: '4:memory:/docker/1',
    mebibytes: v1('memory'),
  },
  {
    name: 'the hard limit of a parent in cgroup v1',
    own: '4:memory:/etcd',
    mebibytes: {
      ...v1('memory/etcd'),
      'memory/etcd/memory.limit_in_bytes': 8192,
      'memory/etcd/memory.stat': 1024,
    },
  },
  {
    name: 'memory.high of cgroup v2',
    own: '0::/etcd',
    mebibytes: { 'etcd/memory.high': 1024, 'etcd/memory.max': 2048 },
  },
  {
    name: 'the limit of a slice in cgroup v2',
    own: '0::/limited.slice/inner.slice/etcd.service',
    mebibytes: {
      'limited.slice/memory.max': 1024,
      'limited.slice/inner.slice/etcd.service/memory.max': 8192,
    },
  },
  {
    name: 'the limit of a parent in cgroup v1, without a soft limit',
    own: '4:memory:/etcd',
    mebibytes: { 'memory/etcd/memory.limit_in_bytes': 8192, 'memory/etcd/memory.stat': 1024 },
  },
].entries())
  void test(`the budget and the heap follow ${name}`, { skip, ...tier('long', i % 4 > 0) }, async (t) => {
    const root = makeTempDir(t, 'cgroup')
    writeFileSync(join(root, 'own'), `${own}\n`)
    for (const [file, size] of Object.entries(mebibytes)) {
      mkdirSync(dirname(join(root, file)), { recursive: true })
      const label = file.endsWith('.stat') ? 'hierarchical_memory_limit ' : ''
      writeFileSync(join(root, file), `${label}${size * MEBIBYTE}\n`)
    }
    const command = ['unshare', '--mount', 'sh', '-c', MOUNT, root, join(ourPrograms, 'etcd')]
    writeFileSync(join(root, 'report.cjs'), REPORT_HEAP)
    const env = { NODE_OPTIONS: `--require=${join(root, 'report.cjs')}` }
    const server = await ServerProcess.start(t, { program: { ...ourServer(), command }, env })
    const metrics = await scrape({ port: server.clientPort, path: '/metrics' })
    // A quarter of the limit. A smaller heap would lower it too.
    assert.equal(metrics.sum('etcd_ts_client_memory_limit_bytes'), 256 * MEBIBYTE)
    assert.ok(Number(readFileSync(join(root, 'heap'), 'utf8')) < 1024 * MEBIBYTE)
  })

void test(
  'the budget follows the limit of the data size',
  { skip: process.platform !== 'linux' },
  async (t) => {
    const command = ['sh', '-c', 'ulimit -d 2097152 && exec "$@"', 'sh', join(ourPrograms, 'etcd')]
    const server = await ServerProcess.start(t, { program: { ...ourServer(), command } })
    const metrics = await scrape({ port: server.clientPort, path: '/metrics' })
    assert.equal(metrics.sum('etcd_ts_client_memory_limit_bytes'), 512 * MEBIBYTE)
  },
)
