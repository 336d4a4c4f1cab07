import assert from 'node:assert/strict'
import { cpSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { makeTempDir, repositoryRoot, tier } from '@etcd-ts/testkit'
import { ownHeaders } from './declared-names.ts'
import { breaksBetween, readRecord, recordDirectory, surfaceOfBuild, updateRecord } from './record.ts'
import { typeBreaks } from './type-breaks.ts'

const record = readRecord(recordDirectory)

void test('the build keeps the recorded public surface, and the record has all of it', async (t) => {
  const surface = await surfaceOfBuild(t)
  assert.deepEqual(breaksBetween(record, surface), [])
  for (const part of ['declarations', 'names', 'logMessages'] as const)
    assert.ok(
      surface[part] === record[part],
      `The ${part} have changed. Run \`npm run surface\` and commit the result.`,
    )
})

void test('docs/internals/formats/peer-headers.md has a row for each header that etcd lacks', () => {
  const page = readFileSync(join(repositoryRoot, 'docs/internals/formats/peer-headers.md'), 'utf8')
  assert.deepEqual(page.match(/(?<=^\| `)x-etcd-ts-[\w-]+/gm)?.sort(), ownHeaders())
})

void test(
  'an update refuses a removed export, a narrowed type, a removed flag and a reworded log message',
  tier('long'),
  (t) => {
    const directory = makeTempDir(t)
    cpSync(recordDirectory, directory, { recursive: true })
    const breaks = updateRecord(directory, {
      declarations: record.declarations
        .replace(/(export \{.*) startCluster,/, '$1')
        .replace('probesDisks?: boolean', 'probesDisks?: true'),
      names: record.names.replace('command etcdctl lock: --keep-running\n', ''),
      logMessages: record.logMessages.replace('failed to check hash KV', 'failed to compare hashes'),
    })
    assert.deepEqual(breaks.sort(), [
      'DiagnoseOptions.probesDisks can no longer be false',
      'command etcdctl lock --keep-running is removed',
      'server.startCluster is removed',
      'the log message "warn: failed to check hash KV" is removed',
    ])
    assert.deepEqual(readRecord(directory), record)

    const extended = { ...record, names: `${record.names}command etcdctl new: --flag\n` }
    assert.deepEqual(updateRecord(directory, extended), [])
    assert.deepEqual(readRecord(directory), extended)
  },
)

/** `«before→after»` marks the change. */
const BREAKING = [
  'interface X { a: string; «b?: number→» }',
  'interface X { a: string; «→b: number» }',
  'interface X { a«?→»: string }',
  'interface X { a«→?»: string }',
  'type X = "a" «| "b"→»',
  'type X = { kind: "a"; n: «number→string» } | { kind: "b" }',
  'class X { m(a: string «| number→»): void }',
  'class X { m(a: string«→, b: string»): void }',
  'class X { m(a: string): void; «m(a: number): void→» }',
  'class X { m(): Promise<«void→string»> }',
  'class X { «→private» constructor() }',
  'class X<T> { m(): T «→| undefined» }',
  'class X<T «→extends string»> { m(a: T): void }',
  'class X<A, B> { m(): «A→B» }',
  'function X(a: «readonly→» string[]): void',
  'function X(): «→readonly» string[]',
  'function X(callback: (a: string «→| null») => void): void',
  '«class→interface» X {}',
  'interface X { «→readonly» a: string }',
  'class X { get a(): string; «set a(value: string)→» }',
  'class X { «→protected» m(): void }',
  'class X { «→protected» constructor() }',
  '«→abstract» class X {}',
  'interface X<T «= string→»> { a: T }',
  'interface X<T«→, U»> { a: T }',
  'function X«<T>→»(): void',
  'function X(a: unknown): «a is string→boolean»',
  'function X(a: «any→string»): void',
  'function X(): «any→unknown»',
  'function X(«...a→a?»: string[]): void',
  'interface XOptions { a?: string «| undefined→» }',
]
const COMPATIBLE = [
  'function X(a: «→Partial<»{ a: string | undefined }«→>»): void',
  'interface X<T«→, U = string»> { «readonly→» a: T }',
  'function X(a: «any→unknown»): «boolean→a is string»',
  'interface XOptions { a?: string «→| number» }',
  'interface X { a: string; «→b?: number» }',
  'type X = "a" | "b" «→| "c"»',
  'type X = { kind: "a" } «→| { kind: "b" }»',
  'class X<T> { #private; at<U>(other: X<T>): X<U[]>; «→m(): void» }',
  'class X { m(a: string «→| number, b?: string»): void }',
  'class X { «→m(a: number): void;» m(a: string): void }',
  'function X(a: «→readonly» string[]): { a: string; «→b: string» }',
  'function X(): string «| undefined→»',
  'function X<«A→B»>(a: «A→B»): «A→B»[]',
]

void test('only the changes of a type that can break a program count', () => {
  const changes = [...BREAKING, ...COMPATIBLE]
  const text = changes.map((change, at) => `export declare ${change.replaceAll('X', `X${at}_`)}`).join('\n')
  const version = (side: string) => text.replace(/«(.*?)→(.*?)»/g, side)
  const breaks = typeBreaks(version('$1'), version('$2')).join()
  assert.deepEqual(
    changes.filter((_, at) => breaks.includes(`X${at}_`)),
    BREAKING,
  )
})
