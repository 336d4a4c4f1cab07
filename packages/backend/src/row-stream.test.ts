import assert from 'node:assert/strict'
import { mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { systemClock, systemDisk } from '@etcd-ts/platform'
import { type Backend, type DatabaseExport, KEY_BYTES_MAX } from './backend.ts'
import { bucketIndex, bucketNames } from './buckets.ts'
import { writeConsistentIndex } from './consistent-index.ts'
import { checkPages } from './lmdb-check.ts'
import { openLmdbBackend } from './lmdb-store.ts'
import { importRows } from './row-stream-import.ts'

function newDirectory(t: TestContext): string {
  const directory = mkdtempSync(join(tmpdir(), 'etcd-ts-rows-'))
  t.after(() => rmSync(directory, { recursive: true }))
  return directory
}

const open = (path: string): Backend =>
  openLmdbBackend({ path, clock: systemClock, onWriteFailed: assert.ifError })

async function contentOf(exporting: Promise<DatabaseExport>): Promise<Buffer> {
  const chunks: Uint8Array[] = []
  for await (const chunk of (await exporting).chunks()) chunks.push(chunk)
  return Buffer.concat(chunks)
}

async function* inChunks(stream: Buffer, sizes: readonly number[] = [65_536]): AsyncGenerator<Uint8Array> {
  for (let at = 0, i = 0; at < stream.length; i++) yield stream.subarray(at, (at += sizes[i % sizes.length]!))
}

function row(bucket: number, key: string, value = '', valueLength = value.length): Buffer {
  const header = Buffer.alloc(7, bucket)
  header.writeUInt16BE(key.length, 1)
  header.writeUInt32BE(valueLength, 3)
  return Buffer.concat([header, Buffer.from(key + value)])
}

const END = row(0xff, '')
const KEY = bucketIndex.key

void test('a stream in chunks of any size gives the rows that a bbolt file has', async (t) => {
  const directory = newDirectory(t)
  const sender = open(join(directory, 'db'))
  const lengths = [0, 1, 2020, 2021, 4068, 4069, 131_072, 400_000, 5_000_000]
  for (const bucket of bucketNames) sender.put(bucket, Buffer.alloc(KEY_BYTES_MAX, 'a'), Buffer.from(bucket))
  for (let i = 0; i < 3000; i++)
    sender.put('key', Buffer.from(`k${i}`), Buffer.alloc(lengths[i] ?? i % 90, i))
  for (const last of 'xyz') sender.put('authUsers', Buffer.from('u'.repeat(20_000) + last), Buffer.from(last))
  writeConsistentIndex(sender, { index: 77, term: 3 })
  sender.beginChange('key', Buffer.from('l'))
  sender.put('key', Buffer.from('later'), Buffer.from('hidden'))
  const [stream, expected] = await Promise.all([sender.exportRows(), sender.exportBbolt()].map(contentOf))
  await sender.abandon()
  assert.ok(!stream!.includes('hidden') && !stream!.includes('unfinished'))

  for (const sizes of [[stream!.length], [1, 6, 0, 7, 8, 4096], [65_536]]) {
    const path = join(directory, `${sizes[0]}.snap.db`)
    assert.equal(await importRows(systemDisk, inChunks(stream!, sizes), path), 77)
    checkPages(path)
    const receiver = open(path)
    assert.ok((await contentOf(receiver.exportBbolt())).equals(expected!))
    await receiver.close()
  }
})

void test('the format is the one that members of other releases read', async (t) => {
  const sender = open(join(newDirectory(t), 'db'))
  sender.put('key', Buffer.from('ab'), Buffer.from('c'))
  sender.put('meta', Buffer.from('d'), Buffer.alloc(0))
  const stream = await contentOf(sender.exportRows())
  await sender.close()
  assert.equal(stream.toString('hex'), '05000200000001616263' + '0900010000000064' + 'ff000000000000')
  assert.equal(
    bucketNames.join(),
    'alarm,auth,authRoles,authUsers,cluster,key,lease,members,members_removed,meta',
  )
})

void test('an invalid stream is rejected, and leaves no file', async (t) => {
  const directory = newDirectory(t)
  const whole = Buffer.concat([row(KEY, 'a', '1'), row(KEY, 'b', '2'), END])
  const cases: [Buffer[], RegExp][] = [
    ...[...whole.keys()].map((length): [Buffer[], RegExp] => [[whole.subarray(0, length)], /is cut off/]),
    [[whole, Buffer.of(0)], /continues after its end/],
    [[whole, whole], /continues after its end/],
    [[row(KEY, 'a', '', 2 ** 30), END], /is cut off/],
    [[row(KEY, 'a', '', 2 ** 30 + 1), END], /value of 1073741825 bytes/],
    [[row(bucketNames.length, 'a'), END], /unknown bucket 10/],
    [[row(0xff, 'a'), END], /unknown bucket 255/],
    [[row(KEY, ''), END], /key of 0 bytes/],
    [[row(KEY, 'a'.repeat(KEY_BYTES_MAX + 32)), END], /key of 1056 bytes/],
    [[row(bucketIndex.authUsers, 'a'.repeat(KEY_BYTES_MAX + 1)), END], /key of 1025 bytes/],
    [[row(KEY, 'a'), row(KEY, 'a'), END], /do not ascend/],
    [[row(KEY, 'b'), row(bucketIndex.meta, 'a'), row(KEY, 'a'), END], /do not ascend/],
  ]
  for (const [parts, message] of cases) {
    const importing = importRows(systemDisk, inChunks(Buffer.concat(parts), [5]), join(directory, 'db'))
    await assert.rejects(importing, { reason: 'corruptFile', message })
    assert.deepEqual(readdirSync(directory), [])
  }
})

void test('a transfer that fails after the last row leaves no file', async (t) => {
  const directory = newDirectory(t)
  async function* broken(): AsyncGenerator<Uint8Array> {
    yield Buffer.concat([row(KEY, 'a', 'v'.repeat(5_000_000)), END])
    throw new Error('unexpected EOF')
  }
  await assert.rejects(importRows(systemDisk, broken(), join(directory, 'db')), /unexpected EOF/)
  assert.deepEqual(readdirSync(directory), [])
})
