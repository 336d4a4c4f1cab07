import assert from 'node:assert/strict'
import { test } from 'node:test'
import { readMemberOptions } from './member-options.ts'
import { parseServerArguments } from './server-arguments.ts'

for (const { name, args = [], env = {}, code, error } of [
  {
    name: 'on the command line',
    args: ['--max-unread-answer-bytes=1'],
    code: 2,
    error: '--max-unread-answer-bytes is not supported; use --max-unread-response-bytes instead',
  },
  {
    name: 'as a variable, even beside its replacement',
    env: { ETCD_MAX_UNREAD_ANSWER_BYTES: '1', ETCD_MAX_UNREAD_RESPONSE_BYTES: '268435456' },
    code: 1,
    error: 'ETCD_MAX_UNREAD_ANSWER_BYTES is not supported; use ETCD_MAX_UNREAD_RESPONSE_BYTES instead',
  },
  {
    name: 'in the configuration file',
    args: ['--config-file=c.yml'],
    code: 1,
    error: 'c.yml:1: max-unread-answer-bytes is not supported; use max-unread-response-bytes instead',
  },
])
  void test(`a removed flag is rejected ${name}`, () => {
    const result = parseServerArguments(args, env, () => 'max-unread-answer-bytes: 1')
    assert.ok(result.kind === 'exit')
    assert.equal(result.code, code)
    assert.equal(result.notes.at(-1)?.fields['error'] ?? result.stderr.split('\n')[0], error)
  })

void test('a removed flag is rejected as an option of an embedded member', () => {
  assert.throws(() => readMemberOptions({ maxUnreadAnswerBytes: 1 } as never), {
    message: 'maxUnreadAnswerBytes is not supported; use maxUnreadResponseBytes instead',
  })
})

void test('the empty variable of a removed flag counts as unset', () => {
  assert.equal(parseServerArguments([], { ETCD_MAX_UNREAD_ANSWER_BYTES: '' }, () => '').kind, 'run')
})
