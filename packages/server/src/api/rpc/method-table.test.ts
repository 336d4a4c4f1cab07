import assert from 'node:assert/strict'
import { test } from 'node:test'
import { methodTable } from './method-table.ts'

void test('a member catches up before it authorizes a change for which apply accepts an outdated requester', () => {
  for (const [path, { needs, checked, audit, servedBy, load }] of methodTable) {
    const changesCluster = audit === 'writes' && servedBy === 'current'
    const acceptsOutdated = needs !== 'keys'
    const when = load === 'write' ? 'rejoined' : 'caughtUp'
    assert.equal(checked, changesCluster && acceptsOutdated ? when : 'onArrival', path)
  }
})
