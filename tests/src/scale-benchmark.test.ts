// @tier long
// Runs the scale benchmark's cases with little data, so that a change of a flag or a tool does not break them unnoticed.
import assert from 'node:assert/strict'
import { fork } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import { test } from 'node:test'
import { repositoryRoot } from '@etcd-ts/testkit'

const RUN = join(repositoryRoot, 'benchmarks', 'scale', 'run.mjs')
const command = join(repositoryRoot, 'bin', 'etcd')
/** The benchmark reads /proc. */
const skip = process.platform !== 'linux'

for (const { name, amount, lastStep } of [
  { name: 'watchers', amount: 200, lastStep: 'all reconnect and replay these' },
  { name: 'leases', amount: 200, lastStep: 'restore and first start' },
  { name: 'history', amount: 200, lastStep: 'compaction that removes 20 rows' },
]) {
  void test(`the scale benchmark runs the case ${name} at size ${amount}`, { skip }, async (t) => {
    const child = fork(RUN, [JSON.stringify({ name, amount, product: 'etcd-ts', command })], { execArgv: [] })
    t.after(() => child.kill())
    const steps: { name: string; seconds: number }[] = []
    child.on('message', (step: (typeof steps)[number]) => steps.push(step))
    assert.deepEqual(await once(child, 'close'), [0, null])
    assert.equal(steps.at(-1)!.name, lastStep)
    assert.ok(steps.every(({ seconds }) => seconds > 0))
  })
}
