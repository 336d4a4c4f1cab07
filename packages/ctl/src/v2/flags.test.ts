import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Flags, flagRow, type FlagSpec } from './flags.ts'

const SPECS: readonly FlagSpec[] = [
  { names: ['recursive', 'r'], type: 'bool', usage: 'everything' },
  { names: ['output', 'o'], type: 'string', default: 'simple', usage: 'a (`format`) of `three`' },
  { names: ['ttl'], type: 'int', usage: 'seconds' },
  { names: ['timeout'], type: 'duration', default: '2s', usage: 'limit' },
  { names: ['with'], type: 'strings', usage: 'more' },
]

void test('flags end at the first positional argument', () => {
  const flags = new Flags(SPECS)
  assert.deepEqual(flags.parse(['-recursive', '--o=json', '-ttl', '0x10', 'a', '-r']), ['a', '-r'])
  assert.equal(flags.bool('recursive'), true)
  assert.equal(flags.text('output'), 'json')
  assert.equal(flags.integer('ttl'), 16n)
  assert.equal(flags.integer('timeout'), 2_000_000_000n)
})

void test('a lone - is an argument, -- only ends the flags', () => {
  assert.deepEqual(new Flags(SPECS).parse(['-', '-r']), ['-', '-r'])
  assert.deepEqual(new Flags(SPECS).parse(['--', '-r']), ['-r'])
})

void test('a repeatable flag keeps all values', () => {
  const flags = new Flags(SPECS)
  assert.deepEqual(flags.texts('with'), [])
  flags.parse(['--with', 'b,c', '-with=a', '--with', ''])
  assert.deepEqual(flags.texts('with'), ['b,c', 'a', ''])
})

void test('a boolean flag does not consume the next argument', () => {
  const flags = new Flags(SPECS)
  assert.deepEqual(flags.parse(['-r', 'false']), ['false'])
  assert.equal(flags.bool('r'), true)
  assert.deepEqual(flags.parse(['-r=false']), [])
  assert.equal(flags.bool('r'), false)
})

for (const { args, text } of [
  { args: ['--nope'], text: 'flag provided but not defined: -nope' },
  { args: ['-rp'], text: 'flag provided but not defined: -rp' },
  { args: ['---r'], text: 'bad flag syntax: ---r' },
  { args: ['-=x'], text: 'bad flag syntax: -=x' },
  { args: ['--ttl'], text: 'flag needs an argument: -ttl' },
  { args: ['--ttl=x'], text: 'invalid value "x" for flag -ttl: parse error' },
  {
    args: ['-ttl', '9223372036854775808'],
    text: 'invalid value "9223372036854775808" for flag -ttl: value out of range',
  },
  { args: ['--timeout', '5'], text: 'invalid value "5" for flag -timeout: parse error' },
  { args: ['-r=y'], text: 'invalid boolean value "y" for -r: parse error' },
]) {
  void test(`rejected: ${args.join(' ')}`, () => {
    assert.throws(() => new Flags(SPECS).parse(args), { message: text })
  })
}

void test('a flag is rejected if given under two names', () => {
  const flags = new Flags(SPECS)
  flags.parse(['-r', '--recursive'])
  assert.throws(() => flags.checkAliases(), {
    message: 'Cannot use two forms of the same flag: r recursive',
  })
})

for (const { args, front, runsProgram } of [
  { args: ['/k', 'v', '--ttl', '5'], front: ['--ttl', '5', '/k', 'v'] },
  { args: ['/k', '--ttl=5', 'v'], front: ['--ttl=5', '/k', 'v'] },
  { args: ['/k', '-x'], front: ['/k', '-x'] },
  { args: ['/k', '-r', 'v', 'w'], front: ['-r', '/k', 'v', 'w'] },
  { args: ['/k', 'v', '--', '-r'], front: ['--', '/k', 'v', '-r'] },
  { args: ['-r', '/k', '--', 'sh', '-c'], front: ['-r', '/k', '--', 'sh', '-c'], runsProgram: true },
  { args: ['/k', '--ttl', '-r', '-'], front: ['--ttl', '-r', '/k', '-'] },
]) {
  void test(`flags come first in ${args.join(' ')}`, () => {
    assert.deepEqual(new Flags(SPECS).toFront(args, { runsProgram: runsProgram === true }), front)
  })
}

void test('the help shows all names, the value placeholder and non-empty defaults', () => {
  assert.deepEqual(SPECS.map(flagRow), [
    ['--recursive, -r', 'everything'],
    ['--output format, -o format', 'a (format) of `three` (default: "simple")'],
    ['--ttl value', 'seconds (default: 0)'],
    ['--timeout value', 'limit (default: 2s)'],
    ['--with value', 'more'],
  ])
})
