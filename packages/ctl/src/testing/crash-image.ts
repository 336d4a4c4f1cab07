/** Creates crash images of a data directory, and corrupts them. */
import {
  closeSync,
  existsSync,
  mkdirSync,
  openSync,
  readFileSync,
  readSync,
  readdirSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { join } from 'node:path'
import { dataPaths } from '@etcd-ts/data-dir'
import { errorCode } from '@etcd-ts/platform'
import type { SeededRandom } from '@etcd-ts/testkit'

const CHUNK_BYTES = 256 * 1024
/** Covers both meta pages of LMDB, whatever the size of a page. */
const DATABASE_HEAD_BYTES = 17 * 1024
const FRAME_ALIGN = 8

/**
 * Copies the directory of an in-process member as a kill would leave it. The copy is synchronous, so at most one LMDB
 * commit runs concurrently, and that does not touch the pages of the previous commit.
 */
export function copyImage(dataDir: string, target: string): string {
  const [from, to] = [dataPaths(dataDir), dataPaths(target)]
  for (const part of ['snap', 'wal'] as const) {
    mkdirSync(to[part], { recursive: true })
    for (const name of readdirSync(from[part])) {
      if (name.endsWith('-lock')) continue
      try {
        writeFileSync(
          join(to[part], name),
          read(join(from[part], name), (chunk) => part === 'wal' && isZero(chunk)),
        )
      } catch (error) {
        if (errorCode(error) !== 'ENOENT') throw error // another thread has renamed its temporary file
      }
    }
  }
  return target
}

/** Reads a file that may be growing, up to the chunk for which `isLast` is true. */
function read(path: string, isLast: (chunk: Buffer) => boolean, chunkBytes = CHUNK_BYTES): Buffer {
  const file = openSync(path, 'r')
  try {
    const chunks = []
    for (;;) {
      const buffer = Buffer.allocUnsafe(chunkBytes)
      const chunk = buffer.subarray(0, readSync(file, buffer))
      chunks.push(chunk)
      if (chunk.length === 0 || isLast(chunk)) return Buffer.concat(chunks)
    }
  } finally {
    closeSync(file)
  }
}

function isZero(bytes: Buffer): boolean {
  return bytes.equals(Buffer.alloc(bytes.length))
}

/** A value that changes with each database commit, and whenever a file next to the database is created or deleted. */
export function fingerprint(dataDir: string): string {
  const { snap, db } = dataPaths(dataDir)
  const names = readdirSync(snap).filter((name) => !name.includes('tmp') && !name.endsWith('-lock'))
  return names.join() + read(db, () => true, DATABASE_HEAD_BYTES).toString('latin1')
}

type Change = (dataDir: string, random: SeededRandom) => void

function changeLog(dataDir: string, change: (bytes: Buffer, end: number) => void): void {
  const { wal } = dataPaths(dataDir)
  const path = join(
    wal,
    readdirSync(wal)
      .sort()
      .findLast((name) => name.endsWith('.wal'))!,
  )
  const bytes = readFileSync(path)
  let end = 0
  while (bytes.readUInt32LE(end) > 0)
    end += FRAME_ALIGN * (1 + Math.ceil(bytes.readUInt32LE(end) / FRAME_ALIGN))
  change(bytes, end)
  writeFileSync(path, bytes)
}

/** Leftovers of crashes at other points. A member must start on them without losing data. */
export const leftovers: Readonly<Record<string, Change>> = {
  'torn log end': (dataDir) =>
    changeLog(dataDir, (bytes, end) => {
      bytes.writeUInt32LE(200, end)
      bytes.fill(1, end + FRAME_ALIGN, end + 40)
    }),
  'interrupted defragmentation': (dataDir) =>
    writeFileSync(`${dataPaths(dataDir).db}.tmp.defragment`, 'half'),
  'interrupted conversion': (dataDir) => {
    const { db } = dataPaths(dataDir)
    renameSync(db, `${db}.converted`)
  },
}

function databasesIn(dataDir: string): string[] {
  const { snap } = dataPaths(dataDir)
  return readdirSync(snap).flatMap((name) => (/(^|\.)db(\.converted)?$/.test(name) ? join(snap, name) : []))
}

/** Corruptions that a tool must detect. */
export const damages: Readonly<Record<string, Change>> = {
  'lost database': (dataDir) => databasesIn(dataDir).forEach((path) => rmSync(path)),
  'cut database': (dataDir) => {
    for (const path of databasesIn(dataDir)) writeFileSync(path, readFileSync(path).subarray(0, 5000))
  },
  'lost log': (dataDir) => rmSync(dataPaths(dataDir).wal, { recursive: true, force: true }),
  'overwritten bytes in the log': (dataDir, random) => {
    if (!existsSync(dataPaths(dataDir).wal)) return
    changeLog(dataDir, (bytes, end) => {
      // Stay before the tail, where corruption is indistinguishable from a torn write.
      const at = random.below(Math.max(1, end - 1024))
      bytes.fill(0xff, at, at + 64)
    })
  },
}
