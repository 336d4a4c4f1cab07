import assert from 'node:assert/strict'
import { test } from 'node:test'
import { LockWitness } from './locks.ts'

const nothing = (): Promise<void> => Promise.resolve()

void test('two holders of the lock fail', async () => {
  const witness = new LockWitness()
  const second = (): Promise<void> => witness.hold({ revision: 6 }, nothing)
  await assert.rejects(witness.hold({ revision: 5 }, second), /two holders/)
})

void test('a fencing token that does not grow fails', async () => {
  const witness = new LockWitness()
  await witness.hold({ revision: 5 }, nothing)
  await assert.rejects(witness.hold({ revision: 5 }, nothing), /fencing token/)
})
