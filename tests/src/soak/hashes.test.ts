import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { MemberHash } from '@etcd-ts/testkit'
import { countAgreeing } from './hashes.ts'

const m1: MemberHash = { name: 'm1', revision: 9, compactRevision: 5, hash: 1 }

void test('different hashes fail', () => {
  assert.throws(() => countAgreeing([m1, { ...m1, name: 'm2', hash: 2 }]), /hashes differ/)
})

void test('a member at another compaction is not compared', () => {
  assert.equal(
    countAgreeing([m1, { ...m1, name: 'm2' }, { ...m1, name: 'm3', compactRevision: 7, hash: 2 }]),
    2,
  )
})
