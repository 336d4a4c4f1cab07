import assert from 'node:assert/strict'
import { test } from 'node:test'
import { BackendError } from '@etcd-ts/backend'
import { dataPaths, missingLog } from '@etcd-ts/data-dir'
import { type Failure, type Phase, phasesAfter } from './phase.ts'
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

void test('every plan is a legal transition from the phase that requests it', () => {
  const volumes = [ours, empty, { ...ours, isEtcd: true }, { ...ours, isUnsettled: true }]
  const errors = [corrupt.error, lost.error, new Error('another error')]
  for (const { flags, always, afterErrors } of [
    { flags: fixed, always: ['locking', 'draining'], afterErrors: ['bootstrapping', 'repairing', 'opening'] },
    {
      flags: auto,
      always: ['locking', 'identifying', 'retiring', 'draining'],
      afterErrors: ['repairing', 'opening'],
    },
  ] as const) {
    const check = (from: Phase['is'], failure?: Failure): void => {
      for (const volume of volumes) {
        const to = planStart(volume, flags, failure && { ...failure, in: from }).is
        assert.ok(phasesAfter[from].includes(to), `${from} to ${to}`)
      }
    }
    for (const from of always) check(from)
    for (const from of [...always, ...afterErrors]) for (const error of errors) check(from, { error })
  }
})
