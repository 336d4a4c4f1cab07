import assert from 'node:assert/strict'
import { test } from 'node:test'
import { patternOf } from '@etcd-ts/mvcc'
import { readMemberOptions } from './member-options.ts'
import { parsePrefixRules } from './prefix-rules.ts'

const read = (text: string): string =>
  parsePrefixRules(text.split(','))
    .map((rule) => `${patternOf(rule)} ${rule.limitBytes}`)
    .join()

for (const [text, rules] of [
  ['', ''],
  ['/a/=1000,/b/*/=512MiB', '/a/ 1000,/b/*/ 536870912'],
  ['a=1Ki,b=1.5GB,c=2 kb,d=7B,*/=1Ti', 'a 1024,b 1500000000,c 2000,d 7,*/ 1099511627776'],
  [' /a/ = 1,\r\n/b/=2,', '/a/ 1,/b/ 2'],
  ['/a/=1\r\n/b/=2\n', '/a/ 1,/b/ 2'],
  ['/env=prod/=5', '/env=prod/ 5'],
] as const)
  test(`the rules ${JSON.stringify(text)} are accepted`, () => assert.equal(read(text), rules))

for (const [rule, problem] of [
  ['/b/', 'expected PREFIX=SIZE'],
  ['=5', 'expected PREFIX=SIZE'],
  ['/b/*=5', 'a star must be'],
  ['/b*/=5', 'a star must be'],
  ['/*/b/=5', 'a star must be'],
  ["'/b/=5", 'remove the quotes'],
  ['/b/=1MiB /c/=5', 'separate the rules'],
  ['/b/=1;/c/=5', 'separate the rules'],
  ['/b/=0', 'the size must be'],
  ['/b/=-1', 'the size must be'],
  ['/b/=', 'the size must be'],
  ['/b/=5XiB', 'the size must be'],
  ['/b/=99999TiB', 'the size must be'],
  ['/a/=5', 'an earlier rule'],
] as const)
  test(`the rule ${rule} is rejected by name`, () =>
    assert.throws(
      () => read(`/a/=1,${rule}`),
      ({ message }: Error) =>
        message.startsWith(`invalid rule "${rule}" in --quota-prefix-bytes: ${problem}`),
    ))

test('an embedded member takes the rules as a list', () => {
  assert.equal(readMemberOptions({ quotaPrefixBytes: ['/a/=1KiB'] }).quotaPrefixRules[0]?.limitBytes, 1024)
  assert.throws(() => readMemberOptions({ quotaPrefixBytes: ['/a/'] }), /"\/a\/" in quotaPrefixBytes/)
})
