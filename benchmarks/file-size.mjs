// `node benchmarks/file-size.mjs [PAGE_BYTES]`: how large the database file gets, as a multiple of the quota, in the
// patterns that waste the most space. It runs on the backend alone, so nothing defragments the file.
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { openLmdbBackend, rowBytes } from '@etcd-ts/backend'
import { systemClock } from '@etcd-ts/platform'
import { open } from 'lmdb'

const QUOTA_BYTES = 32 * 2 ** 20
const COMMIT_BYTES = QUOTA_BYTES / 128
const KEY_BYTES = 17
const pageBytes = Number(process.argv[2] ?? 4096)

/** Appends rows as the store appends revisions, and removes them as a compaction does. */
class Rows {
  rows = []
  #bytes = 0
  #next = 0

  constructor(backend) {
    this.backend = backend
  }

  /** Writes up to the quota. @param sizeOf returns the size of the next value */
  async fill(sizeOf) {
    while (this.#bytes < QUOTA_BYTES) {
      const key = Buffer.from(String(this.#next++).padStart(KEY_BYTES, '0'))
      const size = sizeOf()
      this.backend.put('key', key, Buffer.alloc(size))
      this.rows.push({ key, size })
      this.#bytes += rowBytes(KEY_BYTES, size)
      if (this.backend.pendingBytes() >= COMMIT_BYTES) await this.backend.commit()
    }
    await this.backend.commit()
  }

  /** @param survives receives the position of each row from `from` on */
  async compact(survives, from = 0) {
    const removed = new Set(this.rows.slice(from).filter((_, i) => !survives(i)))
    this.rows = this.rows.filter((row) => !removed.has(row))
    for (const { key, size } of removed) {
      this.backend.delete('key', key)
      this.#bytes -= rowBytes(KEY_BYTES, size)
      if (this.backend.pendingBytes() >= 2000 * KEY_BYTES) await this.backend.commit()
    }
    await this.backend.commit()
  }
}

async function churn(rows, rounds) {
  for (let round = 0; round < rounds; round++) {
    await rows.compact(() => Math.random() < 0.2)
    await rows.fill(() => Math.round(100 * 500 ** Math.random()))
  }
}

const patterns = {
  'values of 200 bytes': (rows) => rows.fill(() => 200),
  'values of a third of a page': (rows) => rows.fill(() => Math.ceil(pageBytes / 3)),
  'values of half a page': (rows) => rows.fill(() => pageBytes / 2),
  'values of one page': (rows) => rows.fill(() => pageBytes),
  'values of 1 MB': (rows) => rows.fill(() => 1_000_000),
  'values of 100 bytes to 50 kB, 50 compactions that keep a fifth': (rows) => churn(rows, 50),
  'compactions that leave every page a quarter full': async (rows) => {
    for (let round = 0, from = 0; round < 12; round++, from = rows.rows.length) {
      await rows.fill(() => pageBytes / 4)
      await rows.compact((i) => i % 3 === 0, from)
    }
  },
  'values that double in size, and compactions that keep every other one': async (rows) => {
    for (let size = pageBytes / 2; size < 1_500_000; size *= 2) {
      await rows.compact((i) => i % 2 === 0)
      await rows.fill(() => size)
    }
  },
  'the 50 compactions, the last 5 during one snapshot': async (rows) => {
    await churn(rows, 45)
    const snapshot = await rows.backend.snapshot()
    await churn(rows, 5)
    snapshot.close()
  },
}

for (const [name, run] of Object.entries(patterns)) {
  const folder = mkdtempSync(join(tmpdir(), 'bench-file-size-'))
  const path = join(folder, 'db')
  // A file keeps the page size that it was created with.
  await open(path, { noSubdir: true, pageSize: pageBytes }).close()
  const backend = openLmdbBackend({
    path,
    clock: systemClock,
    isSynced: false,
    onWriteFailed: console.error,
  })
  await run(new Rows(backend))
  console.log(`| ${name} | ${(backend.size() / QUOTA_BYTES).toFixed(1)} |`)
  await backend.close()
  rmSync(folder, { recursive: true })
}
