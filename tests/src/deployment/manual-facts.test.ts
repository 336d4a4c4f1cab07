// Limits, defaults and names that the hand-written pages repeat from the code.
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { repositoryRoot } from '@etcd-ts/testkit'
import { parse } from 'yaml'

const read = (...path: string[]): string => readFileSync(join(repositoryRoot, ...path), 'utf8')
const UNITS: Readonly<Record<string, number>> = { '': 1, '%': 0.01, s: 1000, KiB: 1024, MiB: 1024 ** 2 }

/** In a phrase, `{}` stands for the value, and `{MiB}` for the value in that unit. */
const constantsByPage: Record<string, [phrase: string, file: string, name: string][]> = {
  'operations/sizing.md': [
    ['as operations, at most {} |', 'mvcc/src/write/checks.ts', 'TXN_DEPTH_MAX'],
    ['at {} bytes each', 'server/src/state-machine/lease/lease-limit.ts', 'LEASE_BYTES'],
    ['maximum | {} s', 'lease/src/lessor.ts', 'LEASE_TTL_MAX'],
    ['active alarms | {} |', 'server/src/state-machine/apply/alarms.ts', 'ALARMS_MAX'],
    ['| {s} plus two election', 'server/src/consensus/raft/timeouts.ts', 'REQUEST_TIMEOUT_BASE_MS'],
    ['not yet applied | {} |', 'server/src/consensus/raft/proposer.ts', 'APPLY_BACKLOG_MAX'],
    ['pending writes | {}, or', 'server/src/consensus/raft/proposals.ts', 'WAITING_MAX'],
    [', or {MiB} | |', 'server/src/consensus/raft/proposals.ts', 'WAITING_BYTES_MAX'],
    ['membership changes | {} |', 'server/src/consensus/raft/proposer.ts', 'CONF_CHANGES_MAX'],
    ['the above plus {KiB}', 'server/src/api/rpc/message-size.ts', 'OVERHEAD_BYTES'],
    ['du`) | {};', 'server/src/api/diagnostics/usage.ts', 'SCANS_MAX'],
    ['watch response | {} revisions', 'server/src/api/rpc/watch-catch-up.ts', 'REVISIONS_MAX'],
    ['RangeStream response | {} |', 'server/src/api/rpc/range-stream.ts', 'CHUNK_KEYS_MAX'],
    ['limit minus {} |', 'server/src/transport/listen/connection-limit.ts', 'RESERVED_DESCRIPTORS'],
    ['request headers | {s}', 'server/src/api/http/node-server.ts', 'HEADERS_TIMEOUT_MS'],
    ['between members | {MiB}', 'server/src/transport/peer/message-check.ts', 'MESSAGE_BYTES_MAX'],
    ['({s} over HTTP/1.1', 'server/src/api/http/socket-backlog.ts', 'CONTENDED_STALL_MS'],
    ['new password | {} bytes', 'auth/src/passwords.ts', 'PASSWORD_BYTES_MAX'],
    ['`Authenticate` request | {KiB}', 'server/src/api/rpc/dispatch.ts', 'AUTHENTICATE_BYTES_MAX'],
    ['client address | {};', 'auth/src/fair-queue.ts', 'WAITING_MAX'],
    ['simple tokens | {}, of', 'server/src/state-machine/auth/simple-tokens.ts', 'TOKENS_MAX'],
    ['newest {} survive', 'server/src/state-machine/auth/simple-tokens.ts', 'SAVED_MAX'],
    ['history | {} events', 'v2store/src/event-history.ts', 'HISTORY_CAPACITY'],
    ['events, or {MiB}', 'v2store/src/event-history.ts', 'HISTORY_BYTES_MAX'],
    ['| {} per watcher', 'v2store/src/watcher-hub.ts', 'UNREAD_MAX'],
  ],
  'operations/troubleshooting.md': [
    ['is {} ms or more', 'client/src/diagnostics/findings.ts', 'SLOW_SYNC_MS'],
    ['used {%} of its quota', 'client/src/diagnostics/findings-space.ts', 'FILLING_UP_SHARE'],
    ['used {%} of [its limit]', 'client/src/diagnostics/findings-prefixes.ts', 'WARNING_SHARE'],
    ['used {%}: new keys', 'client/src/diagnostics/findings-prefixes.ts', 'FULL_SHARE'],
    ['[{} leases have no keys', 'client/src/diagnostics/findings-leaks.ts', 'LEAKED_LEASES_MIN'],
    ['has {} watchers', 'client/src/diagnostics/findings-leaks.ts', 'LEAKED_WATCHERS_MIN'],
  ],
  'operations/maintenance.md': [
    ['has {%} of its quota free', 'server/src/state-machine/quota/space-alarm.ts', 'ROOM_SHARE'],
    ['up to {%} of the limit', 'server/src/state-machine/quota/prefix-quotas.ts', 'NEW_KEYS_SHARE'],
    ['up to {} directories', 'mvcc/src/index/prefix-usage.ts', 'DIRECTORIES_MAX'],
  ],
  'operations/security.md': [['saved every {s}', 'server/src/member/member.ts', 'SAVE_TOKENS_MS']],
}

function fill(phrase: string, value: number): string {
  return phrase.replace(/\{(.*)\}/, (_, unit: string) =>
    [(value / UNITS[unit]!).toLocaleString('en'), unit].join(/\w/.test(unit) ? ' ' : ''),
  )
}

function assertSays(page: string, text: string): void {
  assert.ok(read('docs', page).replaceAll(/\s+/g, ' ').includes(text), `${page} does not say: ${text}`)
}

/** Most of these constants are private, so this reads the source. The value must be a product of literals. */
function constantOf(file: string, name: string): number {
  const product = new RegExp(`const ${name} = ([\\d_.* ]+)$`, 'm').exec(read('packages', file))?.[1]
  assert.ok(product, `${file} has no constant ${name}`)
  return product.split(' * ').reduce((value, factor) => value * Number(factor.replaceAll('_', '')), 1)
}

for (const [page, constants] of Object.entries(constantsByPage)) {
  void test(`${page} has the limits and thresholds of the code`, () => {
    for (const [phrase, file, name] of constants) assertSays(page, fill(phrase, constantOf(file, name)))
  })
}

void test('the pages repeat the defaults of the generated flag reference', () => {
  const reference = read('docs/reference/flags.md')
  for (const [page, phrase, flag] of [
    ['sizing.md', 'values included | {MiB}', 'max-request-bytes'],
    ['sizing.md', 'operations in a transaction | {} |', 'max-txn-ops'],
    ['sizing.md', 'learners in a cluster | {} |', 'max-learners'],
    ['security.md', 'without use (default: {})', 'auth-token-ttl'],
  ] as const) {
    const value = new RegExp(`^\\| \`--${flag}\` \\| \`(\\d+)\``, 'm').exec(reference)?.[1]
    assertSays(`operations/${page}`, fill(phrase, Number(value)))
  }
})

interface ChartValues extends Record<
  'resources' | 'jobResources',
  { requests: { cpu: string; memory: string } }
> {
  readonly replicaCount: number
  readonly persistence: { size: string; whenScaled: string }
}

void test('operations/helm.md has the defaults of the chart', () => {
  const values = parse(read('charts/etcd-ts/values.yaml')) as ChartValues
  const { replicaCount, persistence, resources, jobResources } = values
  for (const text of [
    `\`replicaCount\` | ${replicaCount} |`,
    `.storageClass\` | \`${persistence.size}\``,
    `.whenScaled\` | \`${persistence.whenScaled}\``,
    `defaults of \`${persistence.size}\` and \`${resources.requests.memory}\``,
    ...[resources, jobResources].map(({ requests }) => `requests of ${requests.cpu} and ${requests.memory}`),
  ])
    assertSays('operations/helm.md', text)
})

void test("the table of Raft's safety properties names code and tests that exist", () => {
  const rows = [
    ...read('docs/internals/raft-rules.md').matchAll(/`(\S+)` in `(\S+)` \| `(\S+)`: "(.+)" \|$/gm),
  ]
  assert.ok(rows.length >= 5)
  for (const [, name, file, testFile, title] of rows) {
    assert.ok(read('packages/raft/src', file!).includes(`${name}(`), `${file} lacks ${name}`)
    assert.ok(read('packages/raft/src', testFile!).includes(title!), `${testFile} lacks "${title}"`)
  }
})
