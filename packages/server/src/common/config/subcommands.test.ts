import assert from 'node:assert/strict'
import { test } from 'node:test'
import { parseSubcommand } from './subcommands.ts'

for (const { args, code, stdout = '', stderr = '' } of [
  { args: ['gateway'], code: 0, stdout: 'gateway related command' },
  { args: ['gateway', 'nope'], code: 1, stderr: 'Error: unknown command "nope" for "etcd gateway"' },
  { args: ['gateway', 'help', 'start'], code: 0, stdout: 'gateway related command' },
  { args: ['gateway', '-h'], code: 0, stdout: 'gateway related command' },
  { args: ['gateway', '--help', 'start'], code: 0, stdout: 'gateway related command' },
  { args: ['gateway', 'start', '-h'], code: 0, stdout: 'start a TCP proxy' },
  { args: ['grpc-proxy', 'start', '--help'], code: 0, stdout: 'start a gRPC proxy' },
  { args: ['gateway', '--nope'], code: 1, stderr: 'Error: unknown flag: --nope' },
  { args: ['grpc-proxy', 'start', '--nope'], code: 1, stderr: 'Error: unknown flag: --nope' },
  { args: ['gateway', '--nope=1', 'start'], code: 1, stderr: 'Error: unknown flag: --nope' },
  { args: ['gateway', '--endpoints=a:1'], code: 1, stderr: 'Error: unknown flag: --endpoints' },
  { args: ['gateway', '--retry-delay=1s', 'start', '-h'], code: 0, stdout: 'start a TCP proxy' },
  { args: ['gateway', 'start', '-x'], code: 1, stderr: "Error: unknown shorthand flag: 'x' in -x" },
  {
    args: ['gateway', 'start', '--endpoints'],
    code: 1,
    stderr: 'Error: flag needs an argument: --endpoints',
  },
  {
    args: ['gateway', 'start', '--retry-delay', 'x'],
    code: 1,
    stderr: 'Error: invalid argument "x" for "--retry-delay" flag: time: invalid duration "x"',
  },
  {
    args: ['gateway', 'start', '--endpoints', 'a', '--listen-addr', 'bad'],
    code: 1,
    stdout: 'error parsing endpoint "a"',
  },
  {
    args: ['gateway', 'start', '--listen-addr', 'bad'],
    code: 1,
    stdout: 'failed to validate listen address: bad',
  },
  {
    args: ['gateway', 'start', '--endpoints', 'a:1', 'b:1'],
    code: 1,
    stderr: 'Error: gateway start command accepts no arguments',
  },
  {
    args: ['gateway', 'start', '--listen-addr', '0.0.0.0'],
    code: 1,
    stdout: 'failed to validate listen address: 0.0.0.0',
  },
] as const satisfies readonly { args: readonly string[]; code: number; stdout?: string; stderr?: string }[]) {
  void test(`etcd ${args.join(' ')}`, () => {
    const [command, ...rest] = args
    const ending = parseSubcommand(command, rest)
    assert.ok(ending.kind === 'exit')
    assert.equal(ending.code, code)
    assert.equal(ending.stdout?.split('\n')[0] ?? '', stdout)
    assert.equal(ending.stderr?.split('\n')[0] ?? '', stderr)
  })
}

void test('flags may precede `start`', () => {
  const args = ['--namespace', 'start', '--endpoints=a:1', '--debug', 'start', '--endpoints=b:2']
  const parsed = parseSubcommand('grpc-proxy', args)
  assert.ok(parsed.kind === 'proxy')
  const { flags } = parsed
  assert.deepEqual(
    [flags.text('namespace'), flags.list('endpoints'), flags.isOn('debug')],
    ['start', ['a:1', 'b:2'], true],
  )
})

void test('the flags of a proxy, given or not', () => {
  const args = [
    'start',
    '--endpoints=http://a:1',
    '--endpoints',
    'b:2,c:3',
    '--retry-delay=90s',
    '--insecure-discovery',
  ]
  const parsed = parseSubcommand('gateway', args)
  assert.ok(parsed.kind === 'proxy')
  const { flags } = parsed
  assert.deepEqual(flags.list('endpoints'), ['http://a:1', 'b:2', 'c:3'])
  assert.equal(flags.milliseconds('retry-delay'), 90_000)
  assert.equal(flags.isOn('insecure-discovery'), true)
  assert.equal(flags.text('listen-addr'), '127.0.0.1:23790')
  assert.equal(flags.isGiven('listen-addr'), false)
})
