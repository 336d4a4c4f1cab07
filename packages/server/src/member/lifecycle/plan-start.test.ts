import assert from 'node:assert/strict'
import { test } from 'node:test'
import { BackendError } from '@etcd-ts/backend'
import { dataPaths, missingLog } from '@etcd-ts/data-dir'
import { planStart } from './plan-start.ts'

const ours = { hasLog: true, isEtcd: false, isUnsettled: false }
const empty = { ...ours, hasLog: false }
const fixed = {
  initialClusterState: 'new',
  initialCluster: 'a=http://a:1,b=http://b:1',
  forceNewCluster: false,
} as const
const auto = { ...fixed, initialClusterState: 'auto' } as const
const corrupt = { error: new BackendError('corruptFile', 'a page'), in: 'opening' } as const
const lost = { error: missingLog(dataPaths('/data', '')), in: 'opening' } as const

const cases: [string, string, ...Parameters<typeof planStart>][] = [
  ['an empty directory', 'bootstrapping', empty, fixed],
  ['an empty directory with auto', 'identifying', empty, auto],
  ['an unfinished change of identity', 'identifying', { ...ours, isUnsettled: true }, auto],
  ['a WAL', 'restart', ours, auto],
  ["etcd's files", 'takeover', { ...ours, isEtcd: true }, fixed],
  ['a corrupt database', 'repairing', ours, fixed, corrupt],
  ['a corrupt database of etcd', 'stopped', { ...ours, isEtcd: true }, fixed, corrupt],
  ['a failed repair', 'stopped', ours, auto, { ...corrupt, in: 'repairing' }],
  ['a lost WAL', 'stopped', empty, fixed, lost],
  ['a lost WAL with auto', 'retiring', empty, auto, lost],
  ['a WAL that a repair finds lost', 'retiring', ours, auto, { ...lost, in: 'repairing' }],
  ['the lost WAL of a single member', 'stopped', empty, { ...auto, initialCluster: 'a=http://a:1' }, lost],
  ['the lost WAL of a forced cluster', 'stopped', empty, { ...auto, forceNewCluster: true }, lost],
]
for (const [name, expected, ...facts] of cases) {
  void test(`${name} leads to ${expected}`, () => {
    const phase = planStart(...facts)
    assert.equal(phase.is === 'opening' ? phase.from : phase.is, expected)
  })
}
