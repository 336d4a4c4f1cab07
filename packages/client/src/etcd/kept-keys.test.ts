// A key that is kept for long must not keep a slab of Node's buffer pool alive.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Contender, queueOf } from '../core/concurrency/contender.ts'
import type { TransportClient } from '../core/transport-client.ts'
import { prefix, range } from './keys.ts'

for (const [name, keys] of Object.entries({
  'a prefix': () => [prefix('jobs/').from, prefix('jobs/').to!],
  'a range': () => [range('a', 'b').from, range('a', 'b').to!],
  'the queue of a lock': () => Object.values(queueOf(Buffer.from('lock'))),
  'the key of a lock': () => [new Contender({} as TransportClient, Buffer.from('lock'), 1n).key],
}))
  void test(`${name} has memory of its own`, () => {
    for (const key of keys()) assert.equal(key.buffer.byteLength, key.length)
  })
