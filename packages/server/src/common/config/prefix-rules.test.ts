import assert from 'node:assert/strict'
import { test } from 'node:test'
import { patternOf } from '@etcd-ts/mvcc'
import { readMemberOptions } from './member-options.ts'
import { looksMistyped, parsePrefixRules } from './prefix-rules.ts'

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

test('a slip that leaves a valid list looks mistyped, and usual prefixes do not', () => {
  const separators = ['\uff0c', '\u3001', '\uff1b', '|', ':', '&', '\r', '\\', '']
  const starts = [
    '- ',
    '-',
    '\u2022 ',
    '1. ',
    '# ',
    '[',
    '{',
    '\u201c',
    '`',
    '\u200b',
    '=',
    '$ROOT',
    'RULES=',
  ]
  const slips = [
    ...separators.flatMap((separator) => [`/a/=64KiB${separator}/b/=5`, `a=1GB${separator}b=5`]),
    ...starts.map((start) => `${start}/a/=5`),
    ...[
      '\uff0fa\uff0f',
      '/a/\uff0a/',
      '\\a\\',
      '/a/=',
      '/a/:',
      '/a/...',
      '/a//',
      '/a/:/b/',
      '/a/=1000/b/',
    ].map((prefix) => `${prefix}=5`),
  ]
  const isReported = (text: string): boolean => {
    try {
      return parsePrefixRules([text]).some(looksMistyped)
    } catch {
      return true
    }
  }
  assert.deepEqual(
    slips.filter((text) => !isReported(text)),
    [],
  )
  const usual = [
    '/a/*/',
    '*/',
    'a',
    '/registry/x.k8s.io/',
    '/env=prod/',
    '/shard=1/',
    'app:user:',
    '/\u5e94\u7528/',
    '/a_b-c@d/',
  ]
  assert.deepEqual(
    usual.filter((prefix) => isReported(`${prefix}=5`)),
    [],
  )
})

test('an embedded member takes the rules as a list', () => {
  assert.equal(readMemberOptions({ quotaPrefixBytes: ['/a/=1KiB'] }).quotaPrefixRules[0]?.limitBytes, 1024)
  assert.throws(() => readMemberOptions({ quotaPrefixBytes: ['/a/'] }), /"\/a\/" in quotaPrefixBytes/)
})
