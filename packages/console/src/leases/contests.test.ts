import assert from 'node:assert/strict'
import { test } from 'node:test'
import { contendersOf, contestNames } from './contests.ts'

test('locks and elections are recognized by their keys', () => {
  const leases = [
    { id: 0x1an, left: 1, granted: 1, keys: ['/jobs/nightly/1a', '/sessions/ada'] },
    { id: 0x2bn, left: 1, granted: 1, keys: ['/jobs/nightly/2b', '/leader/2b', '/a/1a'] },
  ]
  assert.deepEqual(contestNames(leases), ['/jobs/nightly', '/leader'])
})

test('nobody holds a lock while an older key is under its name', () => {
  const entries = [
    { key: '/jobs/1a', value: '', lease: 0x1an, created: 9 },
    { key: '/jobs/2b', value: '', lease: 0x2bn, created: 8 },
    { key: '/jobs/nightly/3c', value: '', lease: 0x3cn, created: 7 },
  ]
  const placesIn = (some: typeof entries): string[] =>
    contendersOf('/jobs', some).map(({ key, place }) => `${place} ${key}`)
  assert.deepEqual(placesIn(entries), ['1 /jobs/2b', '2 /jobs/1a'])
  assert.deepEqual(placesIn(entries.slice(0, 2)), ['0 /jobs/2b', '1 /jobs/1a'])
})

test('the idle workers of a queue are not contenders', () => {
  const countAt = (name: string, value = ''): number =>
    contendersOf(name, [{ key: `${name}/1a`, value, lease: 0x1an, created: 9 }]).length
  for (const name of ['/mails/waiting', 'mails:waiting', 'waiting']) assert.equal(countAt(name), 0)
  assert.deepEqual([countAt('/awaiting'), countAt('/waiting', 'a candidate')], [1, 1])
})
