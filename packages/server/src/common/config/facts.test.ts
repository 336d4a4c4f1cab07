import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, test } from 'node:test'
import { parseBool, parseDuration } from '@etcd-ts/api'
import { recordingsDirectory } from '@etcd-ts/testkit'
import { variableOf } from './environment.ts'
import { flagTable, ignoredFlags, ownFlags } from './flag-table.ts'
import type { FlagRow } from './flag-types.ts'
import { parseServerArguments, type ServerArguments } from './server-arguments.ts'

interface FlagFacts {
  readonly name: string
  readonly type: string
  readonly default: string
  readonly env: string
  /** The key in the configuration file, as `section: key` if it is nested. */
  readonly yaml: string | null
}

function read(path: string): string {
  return readFileSync(join(recordingsDirectory, path), 'utf8')
}

const kindsOf: readonly (readonly [RegExp, readonly FlagRow['kind'][]])[] = [
  [/^URL list/, ['urls', 'origins']],
  [/^string list/, ['strings', 'set', 'names']],
  [/^string/, ['string', 'choice', 'set', 'names']],
  [/^list NAME=BOOL/, ['gates']],
  [/^uint64/, ['uint64']],
  [/^uint32/, ['uint32']],
  [/^uint/, ['uint']],
  [/^int64/, ['int64']],
  [/^int/, ['int']],
  [/^bool/, ['bool']],
  [/^duration/, ['duration']],
]

/** Flags that etcd 3.6 reads from another key of the configuration file than the recorded one. */
const misrecordedKeys = /^experimental-peer-skip-client-san-verification | discovery-config:/

void describe('the table of flags against the recorded facts', () => {
  const facts = JSON.parse(read('facts/etcd-flags.json')) as { flags: FlagFacts[]; ignored: string[] }
  const rows = new Map<string, FlagRow>(flagTable.map((row) => [row.name, row]))

  void test('it has the flags of 3.4 and later, and few others', () => {
    const names = facts.flags.map((flag) => flag.name)
    assert.deepEqual([...rows.keys()].sort(), [...names, ...ownFlags].sort())
  })

  void test("the flags that are ignored are etcd's", () => {
    assert.deepEqual([...ignoredFlags].sort(), [...facts.ignored].sort())
  })

  for (const flag of facts.flags) {
    void test(`--${flag.name}`, () => {
      const row = rows.get(flag.name)
      assert.ok(row)
      assert.ok(
        kindsOf.find(([type]) => type.test(flag.type))?.[1].includes(row.kind),
        `${row.kind} for ${flag.type}`,
      )
      assert.equal(variableOf(flag.name), flag.env)
      if (!misrecordedKeys.test(`${flag.name} ${flag.yaml}`)) {
        if (flag.yaml === null) assert.equal(row.yaml, null)
        else assert.deepEqual(row.yaml ?? [row.name], flag.yaml.split(': '))
      }
      const expected = flag.default
      if (flag.name === 'initial-cluster' || flag.name === 'experimental-warning-unary-request-duration')
        return // in words
      if (flag.name === 'enable-v2') return // as in 3.3: true
      // etcd's `*` lets every web page use a member.
      if (flag.name === 'cors' || flag.name === 'host-whitelist') assert.equal(row.default, '')
      else if (row.kind === 'duration') assert.equal(parseDuration(row.default), parseDuration(expected))
      else if (row.kind === 'bool') assert.equal(parseBool(row.default), parseBool(expected))
      else assert.equal(row.default, expected)
    })
  }
})

interface Recorded {
  readonly case: string
  readonly step: number
  readonly cmd?: readonly string[]
  readonly env: Readonly<Record<string, string>>
  readonly stdout: string
  readonly stderr: string
  readonly exit: number | null
  readonly abridged?: readonly string[]
  readonly server_setup?: { readonly members: number }
}

/** Cases that need a running server. */
const needServer = new Set(['etcd-09-initial-cluster'])

void describe('recorded calls of etcd 3.5.9 that end without a server', () => {
  const lines = read('3.5.9/etcd.jsonl').trimEnd().split('\n')
  for (const recorded of lines.map((line) => JSON.parse(line) as Recorded)) {
    const { cmd = [], exit } = recorded
    if (exit === null || needServer.has(recorded.case)) continue
    void test(`${recorded.case} ${recorded.step}: ${cmd.join(' ')}`, () => {
      const result = parseServerArguments(cmd.slice(1), recorded.env, (name) => readFileSync(name, 'utf8'))
      assert.ok(result.kind === 'exit')
      // etcd prints the help, and succeeds without doing anything.
      if (cmd.join(' ') === 'etcd gateway nope')
        return assert.deepEqual([result.code, /unknown command "nope"/.test(result.stderr)], [1, true])
      assert.equal(result.code, exit)
      assert.deepEqual(
        outline(result.stdout, recorded, 'stdout'),
        outline(recorded.stdout, recorded, 'stdout'),
      )
      assert.equal(errorOf(result), recordedError(recorded.stderr))
    })
  }
})

/** Strips what legitimately differs: versions and the wording of help texts. */
function outline(text: string, recorded: Recorded, stream: string): readonly string[] {
  const lines = text
    .split('\n')
    .map((line) => line.replace(/^(etcd Version|Git SHA|Go Version|Go OS\/Arch): .*/, '$1').trim())
  if (recorded.abridged?.includes(stream) !== true) return lines
  return lines
    .map((line) =>
      line.replace(/ {2,}\S.*$/, (prose) => (line.startsWith('-') || line.startsWith('start') ? '' : prose)),
    )
    .filter((line) => line !== '')
}

function errorOf(result: Extract<ServerArguments, { kind: 'exit' }>): string {
  const noted = result.notes.at(-1)?.fields['error']
  return typeof noted === 'string' ? noted : (result.stderr.split('\n')[0] ?? '')
}

function recordedError(stderr: string): string {
  const [first = ''] = stderr.split('\n')
  const errors = [...stderr.matchAll(/"error":"((?:[^"\\]|\\.)*)"/g)].map(
    ([, text]) => JSON.parse(`"${text}"`) as string,
  )
  if (first.startsWith('panic: ')) return first.slice('panic: '.length)
  return errors.at(-1) ?? (first.startsWith('{') ? '' : first)
}
