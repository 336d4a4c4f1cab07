import assert from 'node:assert/strict'
import { test } from 'node:test'
import { tier } from '@etcd-ts/testkit'
import { longBounds, shortBounds } from './bounds.ts'
import { search } from './search.ts'

for (const [name, bounds] of Object.entries({ ...shortBounds, ...longBounds }))
  void test(`every state is safe: ${name}`, tier('long', name in longBounds), async (t) => {
    const states = await search(bounds)
    t.diagnostic(`${states} states`)
    assert.ok(states > 1000, 'too little happens')
  })
