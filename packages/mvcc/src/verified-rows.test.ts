// A compaction does not read the long values that it keeps, if the start or an earlier compaction has verified them.
import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { test } from 'node:test'
import { crc32c } from '@etcd-ts/platform'
import { type Scope, SeededRandom, seeds, underSeed } from '@etcd-ts/testkit'
import { revisionKey } from './rows/revision-key.ts'
import { TestStore, carry, deleteRequest, putRequest, rangeRequest } from './testing/test-store.ts'

const valueOf = (name: string, length = 9000): string => `<${name}>`.padEnd(length, 'v')

/** Changes the last byte of every copy of `text`. */
function corrupt({ path }: TestStore, text: Uint8Array, mask = 1): void {
  const bytes = readFileSync(path)
  assert.ok(bytes.includes(Buffer.from(text)))
  for (let at = bytes.indexOf(text); at >= 0; at = bytes.indexOf(text, at + 1))
    bytes[at + text.length - 1]! ^= mask
  writeFileSync(path, bytes, { flag: 'r+' })
}

/** Two stores with the keys `a` to `d`, at revisions 2 to 5. Only the second is ever corrupted. */
async function openTwins(scope: Scope, rowsPerStep = 128): Promise<[TestStore, TestStore]> {
  const open = async (): Promise<TestStore> => {
    const opened = await TestStore.open(scope, { cacheBytes: 0, rowsPerStep, onFailed() {} })
    for (const key of 'abcd') opened.store.put(putRequest(key, valueOf(key)))
    await opened.backend.commit()
    return opened
  }
  return [await open(), await open()]
}

async function compactAll({ store }: TestStore): Promise<number | undefined> {
  store.put(putRequest('other'))
  await store.compact(BigInt(store.revision))
  return store.compactionHashes().find(({ revision }) => revision === store.revision)?.hash
}

const verifiers: Record<string, (opened: TestStore) => Promise<unknown>> = {
  'a start': (opened) => opened.reopen(),
  'a compaction': compactAll,
  'a start, before a compaction of an earlier revision': async (opened) => {
    await opened.reopen()
    await opened.store.compact(2n)
  },
  'a start, a defragmentation and a compaction': async (opened) => {
    await opened.reopen()
    await opened.backend.defragment()
    await compactAll(opened)
  },
  'a snapshot': async (opened) => opened.store.install(await carry(opened.backend, opened), () => {}),
}

for (const [name, verify] of Object.entries(verifiers)) {
  void test(`a value that is corrupted after ${name} changes no compaction's hash, and is never returned`, async (t) => {
    const twins = await openTwins(t)
    const [intact, opened] = twins
    for (const each of twins) await verify(each)
    corrupt(opened, Buffer.from('<c>v'))
    for (let i = 0; i < 2; i++) assert.equal(await compactAll(opened), (await compactAll(intact))!)
    assert.throws(() => opened.store.range(rangeRequest('c')), /wrong checksum/)
    assert.throws(() => opened.store.range(rangeRequest('a', 'z')), /wrong checksum/)
    await assert.rejects(opened.store.hashKv(0n), /wrong checksum/)
  })
}

void test('a compaction verifies a row before it removes it', async (t) => {
  const [, opened] = await openTwins(t)
  await opened.reopen()
  corrupt(opened, Buffer.from('<c>v'))
  opened.store.put(putRequest('c'))
  await assert.rejects(compactAll(opened), /wrong checksum/)
})

// The masks make revision 3 into 2 and 4, and change the two parts of a key that are the same in all rows.
for (const [at, mask] of [
  [7, 1],
  [7, 7],
  [8, 1],
  [12, 1],
] as const) {
  void test(`a row is read if byte ${at} of its key is corrupted with ${mask}`, async (t) => {
    const [, opened] = await openTwins(t)
    await opened.reopen()
    corrupt(opened, Buffer.concat([Buffer.of(17, 0), revisionKey(3).subarray(0, at + 1)]), mask)
    await assert.rejects(compactAll(opened), /wrong checksum/)
  })
}

void test('a row is read if its key is corrupted into that of the row at which a step has stopped', async (t) => {
  const [, opened] = await openTwins(t, 1)
  await opened.reopen()
  corrupt(opened, Buffer.concat([Buffer.of(17, 0), revisionKey(4).subarray(0, 8)]), 4 ^ 3)
  await assert.rejects(compactAll(opened), /wrong checksum/)
})

void test('a row is read if its length is corrupted', async (t) => {
  const [, opened] = await openTwins(t)
  await opened.reopen()
  const bytes = readFileSync(opened.path)
  const node = bytes.indexOf(Buffer.concat([Buffer.of(17, 0), revisionKey(3)])) - 6
  bytes[node]! ^= 1
  writeFileSync(opened.path, bytes, { flag: 'r+' })
  await assert.rejects(compactAll(opened), /wrong checksum/)
})

void test('what was verified is dropped with the rows that a snapshot replaces', async (t) => {
  const [, opened] = await openTwins(t)
  await opened.reopen()
  const other = await TestStore.open(t)
  for (const key of 'abcd') other.store.put(putRequest(key, valueOf(key.toUpperCase())))
  await opened.store.install(await carry(other.backend, opened), () => {})
  assert.equal(await compactAll(opened), (await compactAll(other))!)
})

for (const seed of seeds({ ci: 1, local: 1, long: 2 })) {
  void test(`each compaction's hash is the CRC of the rows, beyond the size of a block, seed ${seed}`, async (t) => {
    await underSeed(seed, async () => {
      const random = new SeededRandom(seed)
      const opened = await TestStore.open(t)
      const put = (i: number): unknown =>
        opened.store.put(
          putRequest(`key ${i}`, valueOf(String(i), random.pick([10, 1990, 2100, 2100, 4100]))),
        )
      for (let i = 0; i < 3000; i++) put(i)
      for (let round = 0; round < 8; round++) {
        if (random.chance(0.3)) await opened.reopen()
        const { store, backend } = opened
        const previous = store.revision
        for (let i = 0; i < 200; i++) put(random.below(3000))
        if (random.chance(0.5)) await backend.commit()
        const revision = previous + random.below(200)
        const keyOf = (main: number): Buffer => Buffer.from(revisionKey(main))
        const before = backend.range('key', undefined, keyOf(revision + 1))
        const compacted = store.compactedRevision
        const compaction = store.compact(BigInt(revision))
        store.deleteRange(deleteRequest(`key ${random.below(3000)}`))
        await compaction
        const hashed = before.filter(
          ([key]) => keyOf(compacted + 1).compare(key) <= 0 || backend.get('key', key) !== undefined,
        )
        const hash = crc32c(Buffer.concat([Buffer.from('key'), ...hashed.flat()]))
        assert.deepEqual(store.compactionHashes().at(-1), { hash, revision, compactRevision: compacted })
      }
    })
  })
}
