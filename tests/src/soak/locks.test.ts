import assert from 'node:assert/strict'
import { test } from 'node:test'
import { LockWitness } from './locks.ts'

const { signal } = new AbortController()
const nothing = (): Promise<void> => Promise.resolve()

void test('two holders of the lock fail', async () => {
  const witness = new LockWitness()
  const second = (): Promise<void> => witness.hold({ revision: 6, signal }, 0, nothing)
  await assert.rejects(witness.hold({ revision: 5, signal }, 0, second), /two holders/)
})

void test('a fencing token that does not grow fails', async () => {
  const witness = new LockWitness()
  await witness.hold({ revision: 5, signal }, 0, nothing)
  await assert.rejects(witness.hold({ revision: 5, signal }, 0, nothing), /fencing token/)
})

void test('a lock that is lost within its TTL fails, but not one that is lost later', async () => {
  const witness = new LockWitness()
  const lost = AbortSignal.abort()
  await witness.hold({ revision: 5, signal: lost }, -Infinity, nothing)
  await assert.rejects(
    witness.hold({ revision: 6, signal: lost }, performance.now(), nothing),
    /within its TTL/,
  )
})
