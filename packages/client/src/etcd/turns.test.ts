import assert from 'node:assert/strict'
import { test } from 'node:test'
import { SimClock } from '@etcd-ts/platform'
import { Client } from '../core/client.ts'
import { Calls } from './calls.ts'
import { takeTurn, type Turn } from './turns.ts'

void test('turns double while they have nothing to write, and are single again after a write', async (t) => {
  const client = Client.create({ endpoints: ['unix://missing.sock'], clock: new SimClock() })
  t.after(() => client.close())
  const calls = new Calls(client, Infinity)
  const running: Turn[] = []
  for (let i = 0; i < 10; i++) void takeTurn(calls, 'key', {}).then((turn) => running.push(turn))
  const sizes = []
  for (const ending of ['end', 'pass', 'pass', 'end', 'end', 'pass', 'end'] as const) {
    await new Promise(setImmediate)
    sizes.push(running.length)
    for (const turn of running.splice(0)) turn[ending]()
  }
  assert.deepEqual(sizes, [1, 1, 2, 4, 1, 1, 0])
})
