import assert from 'node:assert/strict'
import { test } from 'node:test'
import { readMemberOptions } from './member-options.ts'

void test('a renamed option keeps its old name', () => {
  assert.equal(readMemberOptions({ maxUnreadAnswerBytes: 1 << 24 }).maxUnreadResponseBytes, 1 << 24)
})
