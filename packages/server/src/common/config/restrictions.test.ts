// Every restriction, by every route, takes effect or keeps the member from starting.
import assert from 'node:assert/strict'
import { describe, test } from 'node:test'
import { type Environment, variableOf } from './environment.ts'
import { flagTable } from './flag-table.ts'
import { fileKeyOf } from './flag-types.ts'
import { readMemberOptions } from './member-options.ts'
import { parseServerArguments, type ServerArguments } from './server-arguments.ts'
import type { ServerConfig } from './server-config.ts'

type Value = string | true | false | string[]
/** Values by flag name. */
type Settings = Readonly<Record<string, Value>>

const RESTRICTIONS: Settings = {
  'enable-v2': false,
  'discovery-insecure-transport': false,
  'discovery-cacert': 'ca.crt',
  'client-cert-auth': true,
  'client-crl-file': 'crl.pem',
  'client-cert-allowed-cn': ['a', 'b'],
  'client-cert-allowed-hostname': ['a'],
  'trusted-ca-file': 'other-ca.crt',
  'peer-client-cert-auth': true,
  'peer-trusted-ca-file': 'other-ca.crt',
  'peer-cert-allowed-cn': ['a'],
  'peer-cert-allowed-hostname': ['a'],
  'peer-crl-file': 'crl.pem',
  'cipher-suites': ['TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256'],
  'tls-min-version': 'TLS1.3',
  'tls-max-version': 'TLS1.2',
  cors: ['https://app.example:443'],
  'host-whitelist': ['etcd.example'],
  'require-auth': true,
  'audit-file': 'audit.json',
  'enable-grpc-gateway': false,
  'enable-console': false,
}
const urls = (scheme: string): Settings => ({
  'listen-client-urls': [`${scheme}://127.0.0.1:1`],
  'advertise-client-urls': [`${scheme}://127.0.0.1:1`],
  'listen-peer-urls': [`${scheme}://127.0.0.1:2`],
})
const PAIRS = { 'cert-file': 'c', 'key-file': 'k', 'peer-cert-file': 'c', 'peer-key-file': 'k' }
const CAS = { 'trusted-ca-file': 'ca.crt', 'peer-trusted-ca-file': 'ca.crt' }
const BASE: Settings = { ...urls('https'), ...PAIRS, ...CAS, 'join-password': 'secret' }

const keyOf = (flag: string): string => fileKeyOf(flagTable.find(({ name }) => name === flag)!)
const placeOf = (key: string): string => key.split('.').toReversed().join(' under ')
const optionOf = (flag: string): string => flag.replace(/-(.)/g, (_, first: string) => first.toUpperCase())
const renamed = <T>(settings: Settings, nameOf: (flag: string) => string, convert: (value: Value) => T) =>
  Object.fromEntries(Object.entries(settings).map(([flag, value]) => [nameOf(flag), convert(value)]))
const flagsOf = (settings: Settings): string[] =>
  Object.entries(settings).map(([flag, value]) => `--${flag}=${String(value)}`)
const variablesOf = (settings: Settings): Environment => renamed(settings, variableOf, String)

function fileOf(settings: Settings): string {
  const file: Record<string, unknown> = {}
  for (const [flag, value] of Object.entries(settings)) {
    const path = keyOf(flag).split('.')
    let map = file
    for (const section of path.slice(0, -1)) map = (map[section] ??= {}) as typeof file
    map[path.at(-1)!] = value
  }
  return Object.entries(file)
    .map(([key, value]) => `${key}: ${JSON.stringify(value)}\n`)
    .join('')
}

/** @throws Error with the reason why the member does not start */
function configOf(result: ServerArguments): ServerConfig {
  if (result.kind === 'run') return result.config
  throw new Error(String(result.notes.at(-1)?.fields['error']))
}

const start = (args: string[], env: Environment = {}, file = ''): ServerConfig =>
  configOf(parseServerArguments(args, env, () => file))
const startWithFile = (file: string, args: string[] = [], env: Environment = {}): ServerConfig =>
  start(['--config-file=c.yml', ...args], env, file)
const saying = (text: string) => (error: unknown) => error instanceof Error && error.message.includes(text)

const routes = [
  { route: 'flags', nameOf: (flag: string) => `--${flag}`, run: (all: Settings) => start(flagsOf(all)) },
  {
    route: 'variables',
    nameOf: (flag: string) => `--${flag}`,
    run: (all: Settings) => start([], variablesOf(all)),
  },
  {
    route: 'a file',
    nameOf: (flag: string) => placeOf(keyOf(flag)),
    run: (all: Settings) => startWithFile(fileOf(all)),
  },
  {
    route: 'options',
    nameOf: optionOf,
    run: (all: Settings) => readMemberOptions(renamed(all, optionOf, (value) => value)),
  },
]

void test('every restriction of the flag table is tried here', () =>
  assert.deepEqual(
    flagTable.flatMap(({ name, restricts }) => (restricts === true ? [name] : [])),
    Object.keys(RESTRICTIONS),
  ))

for (const [flag, value] of Object.entries(RESTRICTIONS)) {
  const one = { [flag]: value }
  // With a peer CA, that flag is in effect anyway.
  const unrestricted = flag === 'peer-client-cert-auth' ? { ...BASE, 'peer-trusted-ca-file': '' } : BASE
  const [base, restricted] = [fileOf(unrestricted), fileOf({ ...BASE, ...one })]
  const advice = saying(`set ${placeOf(keyOf(flag))} `)
  const misspelt = `${flag}${flag.at(-1)}`

  void describe(`--${flag}`, () => {
    void test('takes effect by every route', () => {
      for (const { route, run } of routes) assert.notDeepEqual(run({ ...BASE, ...one }), run(BASE), route)
    })

    void test('is not ignored beside a file, unless the file says the same', () => {
      assert.throws(() => startWithFile(base, flagsOf(one)), advice)
      assert.throws(() => startWithFile(base, [], variablesOf(one)), advice)
      startWithFile(restricted, flagsOf(one), variablesOf(one))
    })

    void test('is not ignored in the wrong place of a file, unless the right key says the same', () => {
      const text = JSON.stringify(value)
      for (const wrong of [
        `${misspelt}: ${text}`,
        `${variableOf(flag)}: ${text}`,
        `security: { ${flag}: ${text} }`,
        `---\n${fileOf(one)}`,
        ...(keyOf(flag) === flag ? [] : [`${flag}: ${text}`]),
      ]) {
        assert.throws(() => startWithFile(base + wrong), advice, wrong)
        startWithFile(restricted + wrong)
      }
    })

    void test('is not ignored in a misspelt variable or option', () => {
      for (const name of [misspelt, `cfg-${flag}`]) {
        const env = variablesOf({ [name]: value })
        assert.throws(() => start(flagsOf(unrestricted), env), saying(`set ${variableOf(flag)} `))
        assert.throws(() => startWithFile(base, [], env), advice)
        start(flagsOf({ ...BASE, ...one }), env)
      }
      assert.throws(() => readMemberOptions({ [optionOf(misspelt)]: value }), saying(optionOf(flag)))
    })
  })
}

for (const { route, nameOf, run } of routes) {
  for (const flag of Object.keys(RESTRICTIONS).filter((name) => /cert-a|crl|trusted/.test(name))) {
    const one = { [flag]: RESTRICTIONS[flag]! }
    const prefix = flag.startsWith('peer-') ? 'peer-' : ''
    const ca = `${prefix}trusted-ca-file`

    void test(`with ${route}, ${flag} needs a listener that enforces it`, () => {
      if (flag !== ca)
        assert.throws(() => run({ ...urls('https'), ...PAIRS, ...one }), saying(`set ${nameOf(ca)} `))
      const generated = { ...urls('https'), 'auto-tls': true, 'peer-auto-tls': true, ...one }
      for (const settings of [generated, { ...generated, [ca]: 'ca.crt' }])
        assert.throws(() => run(settings), saying(`set ${nameOf(`${prefix}cert-file`)}, `))
      if (prefix === '')
        assert.throws(() => run({ ...CAS, ...one }), saying(`set ${nameOf('listen-client-urls')} `))
      run({ ...urls('http'), ...one })
    })
  }
}

for (const [yaml, key] of [
  ['client-transport-securty: { client-cert-auth: true }', 'client-transport-security.client-cert-auth'],
  ['peer-transport-security: { client_cert_auth: yes }', 'peer-transport-security.client-cert-auth'],
  ['peer-transport-security: { ca-file: ca.crt }', 'peer-transport-security.trusted-ca-file'],
  ['peer-transport-security: { crl-file: crl.pem }', 'PeerTLSInfo.CRLFile'],
  [
    'client-transport-security: { peer-transport-security: { allowed-cn: a } }',
    'peer-transport-security.allowed-cn',
  ],
  ['client-transport-security: { tls-min-version: TLS1.3 }', 'tls-min-version'],
  ['ClientTLSInfo: { ClientCertAuth: true }', 'client-transport-security.client-cert-auth'],
  ['client-cert-auth: enabled', 'client-transport-security.client-cert-auth'],
] as const) {
  void test(`${yaml} leads to ${key}`, () =>
    assert.throws(() => startWithFile(yaml), saying(`set ${placeOf(key)} `)))
}

for (const yaml of [
  'enable-v2: false\nenable-v2: true',
  'enable-v2: false\nenable-v2:',
  'peer-transport-security: { trusted-ca-file: ca.pem }\npeer-transport-security: { cert-file: c.pem }',
])
  void test(`a duplicate key does not lift a restriction: ${JSON.stringify(yaml)}`, () =>
    assert.throws(() => startWithFile(yaml), /c\.yml:1: .* line 2 replaces it; delete one of them/))

void test('a variable that names a file with the restriction is not ignored', () =>
  assert.throws(
    () => start([], { ETCD_CLIENT_CERT_AUTH_FILE: '/run/a' }),
    saying('set ETCD_CLIENT_CERT_AUTH '),
  ))

void test('settings that restrict nothing keep no member from starting', () => {
  const harmless = {
    ETCD_NAME: 'host',
    ETCD_DATA_DIR: '/var/lib/etcd/default',
    ETCD_CLIENT_CERT_AUTH: 'false',
    ETCD_TRUSTED_CA_FILE: '',
    ETCD_ROOT_PASSWORD: '',
    ETCD_CORS: '*',
    ETCD_ENABLE_V2: 'true',
    // Those of Kubernetes' service links, and of clients.
    ETCD_PORT: 'tcp://10.0.0.1:2379',
    ETCD_HOST: 'etcd',
    ETCD_CERTS: 'http://certs:80',
    ETCD_CLIENT_CERT_PATH: 'client.crt',
    ETCD_CA_CERT_FILE: 'ca.crt',
    ETCD_ROOT_PATH: '/app',
    ETCD_CA_FILE: 'ca.crt',
    ETCD_URL_FILE: 'url',
    ETCD_ENABLE_V3: 'false',
    ETCD_ROOT_PASSWORD_SECRET_NAME: 'etcd',
  }
  start([], harmless)
  startWithFile('client-cert-auth: false\ntrusted-ca-file:\npeer-trusted-ca-file: ""', ['--name=a'], harmless)
})

void test('a misplaced peer-client-cert-auth is harmless beside a peer CA, as in many guides for Kubernetes', () => {
  startWithFile('peer-transport-security: { peer-client-cert-auth: true, trusted-ca-file: ca.crt }')
})

void test('ETCD_CA_FILE is not ignored beside TLS, and its advice says what it does', () =>
  assert.throws(
    () => start(flagsOf({ ...urls('https'), ...PAIRS }), { ETCD_CA_FILE: 'ca.crt' }),
    saying('set ETCD_TRUSTED_CA_FILE instead to require a certificate'),
  ))

void test('a metrics URL with TLS does not enforce a restriction on the default client URL', () =>
  assert.throws(
    () => start(flagsOf({ ...PAIRS, ...CAS, 'listen-metrics-urls': ['https://127.0.0.1:3'] })),
    saying('set --listen-client-urls '),
  ))

void describe('ETCD_ROOT_PASSWORD', () => {
  const env = { ETCD_ROOT_PASSWORD: 'secret' }

  void test('requires authentication with that password', () => {
    for (const { requireAuth, joinPassword } of [
      start([], env),
      start(['--require-auth'], { ...env, ETCD_JOIN_PASSWORD: 'secret' }),
      start([], { ETCD_ROOT_PASSWORD_FILE: 'password' }, 'secret\n'),
      startWithFile('require-auth: true\njoin-password: secret', [], env),
    ])
      assert.deepEqual([requireAuth, joinPassword], [true, 'secret'])
  })

  void test('is neither overridden nor ignored', () => {
    for (const [attempt, error] of [
      [() => start(['--require-auth=false'], env), /is false; remove one/],
      [() => start([], { ...env, ETCD_JOIN_PASSWORD: 'other' }), /different passwords/],
      [() => start([], { ...env, ETCD_ROOT_PASSWORD_FILE: 'password' }, 'other'), /different passwords/],
      [() => start([], { ETCD_ROOT_PASSWORD_FILE: 'password' }, '\n'), /the file is empty/],
      [() => start([], { ETCD_ROOT_PASSWORD: 'x'.repeat(73) }), /at most 72 bytes/],
      [() => start([], { ETCD_ROOT_PASWORD: 'secret' }), /set ETCD_ROOT_PASSWORD instead/],
      [() => start([], { ETCD_ROOT_PASSWORD: 'secret\r' }), /line ending around it/],
      [() => startWithFile('root-password: secret'), /set require-auth to true/],
      [() => startWithFile('name: a', [], env), /set require-auth to true/],
      [() => startWithFile('require-auth: true\njoin-password: other', [], env), /join-password to that/],
    ] as const)
      assert.throws(attempt, error)
  })
})
