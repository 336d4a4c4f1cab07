import assert from 'node:assert/strict'
import { test } from 'node:test'
import { writeClusterState } from '@etcd-ts/data-dir'
import { Scheduler } from '@etcd-ts/platform'
import { SimBackendFile, SimClock } from '@etcd-ts/testkit'
import { parseServerArguments } from '../../common/config/index.ts'
import { openLessor } from './open-lessor.ts'

const PERSIST = '--feature-gates=LeaseCheckpoint=true,LeaseCheckpointPersist=true'

for (const { version, flags, restartTtl } of [
  { version: '3.5.0', flags: [], restartTtl: 3000 },
  { version: '3.5.0', flags: [PERSIST], restartTtl: 100 },
  { version: '3.6.0', flags: [], restartTtl: 100 },
]) {
  void test(`at ${[version, ...flags].join(' ')}, a checkpointed lease restarts with ${restartTtl} s`, () => {
    const parsed = parseServerArguments(flags, {}, () => assert.fail('no file is read'))
    assert.ok(parsed.kind === 'run')
    const clock = new SimClock()
    const backend = new SimBackendFile().open({ clock, onWriteFailed: (error) => assert.fail(String(error)) })
    const parts = { backend, clock, scheduler: new Scheduler(clock) }
    const lessor = openLessor(parsed.config, parts)
    writeClusterState(backend, { members: [], removed: [], version })
    lessor.grant(1n, 3000n)
    lessor.checkpoint({ id: 1n, remainingSeconds: 100 })
    assert.equal(openLessor(parsed.config, parts).find(1n)?.restartTtl, restartTtl)
  })
}
