// Every setting of etcd takes effect, is refused, or is named in the manual as having none.
// tests/recordings/README.md says how the lists were obtained.
import assert from 'node:assert/strict'
import { readFileSync, readdirSync } from 'node:fs'
import { join } from 'node:path'
import { describe, test } from 'node:test'
import { isDeepStrictEqual } from 'node:util'
import { recordingsDirectory, repositoryRoot } from '@etcd-ts/testkit'
import { type ProxyCommand, ineffectiveProxyFlags, proxyCommands } from './proxy-flags.ts'
import { parseServerArguments, type ServerArguments } from './server-arguments.ts'

const { keys, proxyFlags } = JSON.parse(
  readFileSync(join(recordingsDirectory, 'facts/etcd-settings.json'), 'utf8'),
) as {
  keys: { key: string; type: string }[]
  proxyFlags: { command: ProxyCommand; name: string }[]
}
const manual = readFileSync(join(repositoryRoot, 'docs/reference/flags.md'), 'utf8')

/** What the manual's table row says about a key or flag in the given column. */
function documented(text: string, name: string, column: number): string | undefined {
  const rows = text.split('\n').map((line) => line.split('|').slice(1, -1))
  const row = rows.find((cells) => cells.at(column)?.includes(`\`${name}\``))?.join()
  return row && (/\*\*(No effect|Refused)\.\*\*/.exec(row)?.[1] ?? 'Honoured')
}

function parse(settings: Readonly<Record<string, unknown>>): ServerArguments {
  const file: Record<string, unknown> = {}
  for (const [key, value] of Object.entries(settings)) {
    const path = key.split('.')
    let map = file
    for (const section of path.slice(0, -1)) map = (map[section] ??= {}) as typeof file
    map[path.at(-1)!] = value
  }
  return parseServerArguments(['--config-file=c.yml'], {}, () => JSON.stringify(file))
}

/** Each key is tried with every value of its type. */
function valuesOf(type: string): unknown[] {
  if (type === 'bool') return [true, false]
  if (type === 'time.Duration') return [7e9]
  if (/^u?int/.test(type)) return [7, 150, 7000]
  if (type === '[]uint16') return [[0xc02f]]
  if (type === '[]url.URL') return [[{ Scheme: 'https', Host: '127.0.0.1:1' }]]
  if (type === '[]string') return [['stdout'], ['TLS_AES_128_GCM_SHA256']]
  if (type.startsWith('map')) return [{ a: {} }]
  return (
    'x 1h http://127.0.0.1:1 existing exit revision extensive debug console TLS1.3 gone on ' +
    'LeaseCheckpoint=true {"maxsize":7} jwt,pub-key=a,priv-key=b,sign-method=RS256'
  ).split(' ')
}

/** Settings on which others depend. A key is tried with each group. */
const contexts: Record<string, unknown>[] = [
  {},
  { 'enable-distributed-tracing': true, 'auto-compaction-retention': '1' },
  { 'log-outputs': ['log'] },
  { 'listen-client-urls': 'http://127.0.0.1:2' },
  { 'log-outputs': ['log'], 'enable-log-rotation': true },
  { 'peer-transport-security.auto-tls': true, 'experimental-enable-lease-checkpoint': true },
  { 'discovery-config.token': 't', 'discovery-config.client.endpoints': ['a:1'] },
]

/** @param spell writes the key in the file */
function outcomeOf(key: string, type: string, spell = (name: string) => name): string {
  const results = contexts.flatMap((context) => {
    const without = parse(context)
    assert.ok(without.kind === 'run')
    const others = Object.entries(context).map(([name, value]) => [spell(name), value] as const)
    return valuesOf(type).map((value) => {
      const result = parse({ ...Object.fromEntries(others), [spell(key)]: value })
      if (result.kind === 'exit') return 'Refused'
      return isDeepStrictEqual(result.config, without.config) ? 'No effect' : 'Honoured'
    })
  })
  // A restriction may be ignored if its value restricts nothing.
  const ranking = RESTRICTS.test(key)
    ? (['Honoured', 'Refused', 'No effect'] as const)
    : (['Honoured', 'No effect', 'Refused'] as const)
  return ranking.find((outcome) => results.includes(outcome))!
}

/** `logger`, `proxy` and `experimental-enable-v2v3` have only one behaviour. `CORS` is the key `cors`, which takes no map. */
const NO_OTHER_VALUE = new Set(['logger', 'proxy', 'Proxy', 'experimental-enable-v2v3', 'CORS'])
/** It restricts nothing in etcd. */
const DEAD_IN_ETCD = 'ClientTLSInfo.ServerName'
const RESTRICTS =
  /allowed|cert-?auth|trusted|cacert|crl|cipher|version$|server-?name|whitelist|cors|^listen.?(client|peer)|^l.urls/i

void describe("the keys of etcd's configuration file", () => {
  const [flags = '', others = ''] = manual.split(/^## Other keys of the file$/m)
  for (const { key, type } of keys) {
    void test(key, () => {
      const outcome = outcomeOf(key, type)
      const general = key.replace(/^(Client|Peer)TLSInfo/, '*TLSInfo')
      const claim = documented(flags, key, -1) ?? documented(others, key, 0) ?? documented(others, general, 0)
      // Its row in the manual names the systems on which it works.
      const isUnsupported = key === 'socket-options.reuse-port' && process.platform !== 'linux'
      assert.equal(outcome, NO_OTHER_VALUE.has(key) ? 'Refused' : isUnsupported ? 'No effect' : claim)
      if (RESTRICTS.test(key) && key !== DEAD_IN_ETCD) assert.notEqual(outcome, 'No effect')
      assert.equal(
        outcomeOf(key, type, (name) => name.toUpperCase()),
        outcome,
      )
    })
  }
})

void describe("the flags of etcd's proxies", () => {
  const directory = join(repositoryRoot, 'packages/server/src/proxy')
  const sources = (command: ProxyCommand): string =>
    readdirSync(directory)
      .filter((file) => (command === 'gateway' ? /^(run-proxy|endpoints)\.ts$/ : /^[^.]+\.ts$/).test(file))
      .map((file) => readFileSync(join(directory, file), 'utf8'))
      .join('')
  for (const { command, name } of proxyFlags) {
    void test(`${command} --${name}`, () => {
      assert.ok(Object.hasOwn(proxyCommands[command].flags, name))
      const isRead = sources(command).includes(`('${name}')`)
      assert.equal(ineffectiveProxyFlags[command].includes(name), !isRead)
      const [, section = ''] = manual.split(`## etcd ${command} start`)
      assert.equal(documented(section, `--${name}`, 0), isRead ? 'Honoured' : 'No effect')
    })
  }
})

void test('as in etcd, clients cannot have both allowed common names and allowed hostnames', () => {
  const { kind, notes } = parse({
    'listen-client-urls': 'https://127.0.0.1:1',
    'client-transport-security': {
      'cert-file': 'c',
      'key-file': 'k',
      'allowed-cn': ['a'],
      'allowed-hostname': ['b'],
    },
  })
  assert.equal(kind, 'exit')
  assert.match(String(notes.at(-1)?.fields['error']), /--client-cert-allowed-cn and .* mutually exclusive/)
})
