import assert from 'node:assert/strict'
import { test } from 'node:test'
import { methodTable } from './method-table.ts'

void test('a member catches up before it authorizes a change that apply does not check again', () => {
  for (const [path, { needs, checked, audit, servedBy, load }] of methodTable) {
    const changesCluster = audit === 'writes' && servedBy === 'current'
    const isCheckedOnce = needs === 'root' || needs === 'user'
    const when = load === 'write' ? 'rejoined' : 'caughtUp'
    assert.equal(checked, changesCluster && isCheckedOnce ? when : 'onArrival', path)
  }
})
