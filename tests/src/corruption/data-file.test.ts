// Whatever happens to a data file, it is either rejected, or it holds exactly the rows of a commit and LMDB can use it.
import assert from 'node:assert/strict'
import { readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import {
  type Backend,
  type RowReader,
  bucketNames,
  checkPages,
  isCorruptFile,
  openDataFile,
  openLmdbBackend,
  rebuildDataFile,
} from '@etcd-ts/backend'
import { crc32c, systemClock } from '@etcd-ts/platform'
import { SeededRandom, count, makeTempDir, seeds, underSeed } from '@etcd-ts/testkit'
import { faultKinds, injectFault } from './file-faults.ts'

function open(path: string): Backend {
  return openLmdbBackend({ path, clock: systemClock, isSynced: false, onWriteFailed: assert.ifError })
}

/** Appends to `key` and removes from its past, and overwrites rows elsewhere, as a member does. */
function write(backend: Backend, round: number, random: SeededRandom): void {
  const keyOf = (round: number, i: number): Buffer => Buffer.from(`${1000 + round}/${100 + i}`)
  for (let i = 0; i < 40; i++) {
    backend.put('key', keyOf(round, i), random.bytes(random.below(random.chance(0.05) ? 9000 : 300)))
    if (random.chance(0.6)) backend.delete('key', keyOf(random.below(round + 1), random.below(40)))
  }
  backend.put('lease', Buffer.of(random.below(8)), random.bytes(20))
  backend.delete('lease', Buffer.of(random.below(8)))
  backend.put('meta', Buffer.from('round'), Buffer.of(round))
}

/** Reads through LMDB's map, by scans and by lookups. */
function contentOf(backend: RowReader): number {
  let crc = 0
  for (const bucket of bucketNames)
    for (const [key, value] of backend.range(bucket)) {
      assert.deepEqual(backend.get(bucket, key), value)
      crc = crc32c(value, 0, value.length, crc32c(key, 0, key.length, crc))
    }
  return crc
}

for (const seed of seeds({ ci: 1, local: 1 }))
  void test(`a data file with a fault is rejected or right (seed ${seed})`, (t) =>
    underSeed(seed, async () => {
      const random = new SeededRandom(seed)
      const path = join(makeTempDir(t, 'faults'), 'db')
      const backend = open(path)
      const contents: number[] = []
      const files: Buffer[] = []
      for (let round = 0; round < 20; round++) {
        write(backend, round, random)
        await backend.commit()
        checkPages(path)
        contents.push(contentOf(backend))
        files.push(readFileSync(path))
      }
      await backend.close()

      let rejected = 0
      const faults = count({ ci: 200, local: 100, long: 600 })
      for (let i = 0; i < faults; i++) {
        rmSync(`${path}-lock`, { force: true })
        writeFileSync(path, files.at(-1)!)
        const kind = random.chance(0.5) ? 'flipped bit' : random.pick(faultKinds)
        const fault = injectFault(path, kind, random.pick(files.slice(-5, -1)), random)
        if (readFileSync(path).length === 0) continue // a new file, which a member compares with its WAL
        let opened: Backend
        try {
          opened = open(path)
        } catch (error) {
          assert.ok(isCorruptFile(error), `${fault}: ${String(error)}`)
          rejected++
          continue
        }
        assert.ok(contents.includes(contentOf(opened)), fault)
        for (const round of [20, 21, 22]) {
          write(opened, round, random)
          await opened.commit()
        }
        await opened.close()
        assert.doesNotThrow(() => checkPages(path), fault)
      }
      assert.ok(rejected > faults / 3, `${rejected} of ${faults}`)
    }))

void test('the newest commit survives the loss of either meta page', async (t) => {
  const random = new SeededRandom(1)
  const dir = makeTempDir(t, 'meta')
  const [path, copy] = [join(dir, 'db'), join(dir, 'copy')]
  const backend = open(path)
  for (let round = 0; round < 24; round++) {
    write(backend, round, random)
    await (round === 20 ? backend.defragment() : backend.commit())
    for (const at of [0, 4096]) {
      writeFileSync(copy, readFileSync(path).fill(0, at, at + 512))
      assert.throws(() => open(copy), /meta pages are inconsistent/)
      if (round === 23) assert.ok(await rebuildDataFile(copy, {}))
      const file = openDataFile(copy)
      assert.equal(contentOf(file), contentOf(backend), `round ${round}, offset ${at}`)
      await file.close()
    }
  }
  await backend.close()
  checkPages(copy)
  writeFileSync(copy, readFileSync(path).fill(0, 0, 8192))
  assert.throws(() => openDataFile(copy), isCorruptFile)
})

void test('a flipped bit in the main table or the transaction id of a meta page does not hide the newest commit', async (t) => {
  const dir = makeTempDir(t, 'meta')
  const [path, copy] = [join(dir, 'db'), join(dir, 'copy')]
  const key = Buffer.from('round')
  const backend = open(path)
  t.after(() => backend.close())
  for (let round = 0; round < 8; round++) {
    backend.put('meta', key, Buffer.of(round))
    await (round === 6 ? backend.defragment() : backend.commit())
    for (const at of [96, 128, 136, 152].flatMap((field) => [field, 4096 + field]))
      for (const bit of [0, 1, 2, 32, 63]) {
        const bytes = readFileSync(path)
        bytes[at + (bit >> 3)]! ^= 1 << (bit & 7)
        rmSync(copy, { force: true })
        writeFileSync(copy, bytes)
        const fault = `round ${round}, offset ${at}, bit ${bit}`
        const file = openDataFile(copy)
        assert.equal(file.get('meta', key)?.[0], round, fault)
        await file.close()
        try {
          const opened = open(copy)
          const stored = opened.get('meta', key)?.[0]
          await opened.close()
          assert.equal(stored, round, fault)
        } catch (error) {
          if (!isCorruptFile(error)) throw error
        }
      }
  }
})
