import assert from 'node:assert/strict'
import { test } from 'node:test'
import { variableOf } from './environment.ts'
import { flagTable, type FlagName } from './flag-table.ts'
import type { FlagKind } from './flag-types.ts'
import { parseServerArguments, type ServerArguments } from './server-arguments.ts'
import type { ServerConfig } from './server-config.ts'

// Scripts and templates expand an unset variable to an empty value. The expectations were observed on etcd 3.4.23
// with `--FLAG=`, with an empty variable, and with `KEY: ""` in the file. For newer flags they follow from the flag's
// kind.

const noRoute = (): string => {
  throw new Error('could not find default route')
}

function parse(args: readonly string[], env: Record<string, string> = {}, file = ''): ServerArguments {
  return parseServerArguments(args, env, () => file, noRoute)
}

function configOf(result: ServerArguments): ServerConfig {
  assert.ok(result.kind === 'run', JSON.stringify(result))
  return result.config
}

/** The error message: the first line of stderr, or the `error` field of the last log line. */
function refusalOf(result: ServerArguments): string {
  assert.ok(result.kind === 'exit', 'it starts')
  return result.code === 2
    ? (result.stderr.split('\n')[0] ?? '')
    : String(result.notes.findLast((note) => 'error' in note.fields)?.fields['error'])
}

const byDefault = configOf(parse([]))

const unreadable = 'invalid value "" for flag -NAME: parse error'
const refusedKinds: Readonly<Partial<Record<FlagKind, string>>> = {
  bool: 'invalid boolean value "" for -NAME: parse error',
  int: unreadable,
  int64: unreadable,
  uint: unreadable,
  uint64: unreadable,
  uint32: 'invalid value "" for flag -NAME: strconv.ParseUint: parsing "": invalid syntax',
  duration: unreadable,
  choice: 'invalid value "" for flag -NAME: invalid value',
  origins: 'invalid value "" for flag -NAME: URL scheme must be http, https, unix, or unixs: ',
}
const refusedFlags: Readonly<Partial<Record<FlagName, string>>> = {
  'v2-deprecation': 'invalid value "" for flag -v2-deprecation: invalid value ""',
  'listen-client-urls': '--advertise-client-urls is required when --listen-client-urls is set explicitly',
  'discovery-endpoints': 'both --discovery-token and --discovery-endpoints must be set',
  'cipher-suites': 'unexpected TLS cipher suite ""',
  'log-outputs': 'open sink "": open : no such file or directory',
  logger: 'unknown logger option ""',
}
/** Flags for which an empty value differs from the default. */
const differing: Readonly<Partial<Record<FlagName, Partial<ServerConfig>>>> = {
  // Startup fails later, because this name is not in the initial cluster.
  name: { name: '', dataDir: '.etcd' },
  'initial-cluster': { initialCluster: '' },
  'initial-cluster-token': { initialClusterToken: '' },
  // Every hostname is rejected.
  'host-whitelist': { hostWhitelist: [''] },
  'auth-token': { authToken: { kind: 'none' } },
}

for (const { name, kind } of flagTable) {
  const refusal = refusedFlags[name] ?? refusedKinds[kind]?.replace('NAME', name)
  void test(`--${name}= ${refusal === undefined ? 'is accepted' : 'is refused'}`, () => {
    const result = parse([`--${name}=`])
    if (refusal !== undefined) assert.equal(refusalOf(result), refusal)
    else assert.deepEqual(configOf(result), { ...byDefault, ...differing[name] })
  })
  void test(`an empty ${variableOf(name)} is ignored`, () =>
    assert.deepEqual(configOf(parse([], { [variableOf(name)]: '' })), byDefault))
}

void test('an empty list of addresses leaves the default, with a warning', () => {
  const args = ['--listen-client-urls', '', '--advertise-client-urls', '', '--listen-metrics-urls', '']
  const result = parse(args)
  assert.deepEqual(configOf(result), byDefault)
  assert.deepEqual(
    result.notes.filter((note) => note.message === 'flag is empty, ignoring it').map((note) => note.fields),
    [{ flag: 'listen-client-urls' }, { flag: 'advertise-client-urls' }],
  )
})

void test('addresses to listen on go with an empty list to advertise, which leaves the default', () => {
  const config = configOf(parse(['--listen-client-urls=http://127.0.0.1:1', '--advertise-client-urls=']))
  assert.deepEqual(config.advertiseClientUrls, byDefault.advertiseClientUrls)
})
