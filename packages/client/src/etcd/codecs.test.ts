import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setImmediate } from 'node:timers/promises'
import { json, text } from './codecs.ts'

void test('a schema that returns a rejected promise causes no unhandled rejection', async () => {
  const validate = () => Promise.reject(new Error('a transform threw'))
  const codec = json({ '~standard': { version: 1, vendor: 'test', validate } })
  assert.throws(() => codec.decode(text.encode('1')), /the schema threw/)
  // The test runner reports an unhandled rejection by then.
  await setImmediate()
})
