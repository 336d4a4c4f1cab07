import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Expirations } from './expirations.ts'

void test('what ends first is first, whatever was set, changed and taken back', () => {
  const expirations = new Expirations()
  const expected = new Map<string, bigint>()
  // A deterministic pseudorandom sequence.
  let state = 12_345
  const next = (below: number): number => {
    state = (state * 1_103_515_245 + 12_345) % 2_147_483_648
    return state % below
  }
  for (let i = 0; i < 2000; i++) {
    const path = `/1/${next(200)}`
    const atNs = next(4) === 0 ? undefined : BigInt(next(1000))
    expirations.set(path, atNs)
    if (atNs === undefined) expected.delete(path)
    else expected.set(path, atNs)
    const [first] = [...expected].sort(([a, x], [b, y]) => (x < y ? -1 : x > y ? 1 : a < b ? -1 : 1))
    const found = expirations.first()
    assert.deepEqual(found && [found.path, found.atNs], first)
    assert.equal(expirations.size, expected.size)
  }
  for (const path of expected.keys()) expirations.remove(path)
  assert.equal(expirations.first(), undefined)
})
