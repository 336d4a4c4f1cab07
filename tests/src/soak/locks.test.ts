import assert from 'node:assert/strict'
import { test } from 'node:test'
import { LockWitness } from './locks.ts'

const { signal } = new AbortController()
const nothing = (): Promise<void> => Promise.resolve()

void test('two holders of the lock fail', async () => {
  const witness = new LockWitness()
  const second = (): Promise<void> => witness.hold({ revision: 6, signal }, nothing)
  await assert.rejects(witness.hold({ revision: 5, signal }, second), /two holders/)
})

void test('a fencing token that does not grow fails', async () => {
  const witness = new LockWitness()
  await witness.hold({ revision: 5, signal }, nothing)
  await assert.rejects(witness.hold({ revision: 5, signal }, nothing), /fencing token/)
})
