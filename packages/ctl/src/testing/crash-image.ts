/** What a crash leaves of a data directory, and damage to that. */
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
 * Copies the directory of a member that runs in this process, as if the process had been killed. Nothing else runs meanwhile but at
 * most one commit of LMDB, which leaves the pages of the commit before alone.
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
        if (errorCode(error) !== 'ENOENT') throw error // another thread has renamed its draft
      }
    }
  }
  return target
}

/** Reads a file that may grow meanwhile, up to the chunk that `isLast` chooses. */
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

/** Changes with each commit of the database, and with each file that comes or goes beside it. */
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

/** What crashes at other points leave. A member starts on it, and has lost nothing. */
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

/** Damage that a tool must notice. */
export const damages: Readonly<Record<string, Change>> = {
  'lost database': (dataDir) => databasesIn(dataDir).forEach((path) => rmSync(path)),
  'cut database': (dataDir) => {
    for (const path of databasesIn(dataDir)) writeFileSync(path, readFileSync(path).subarray(0, 5000))
  },
  'lost log': (dataDir) => rmSync(dataPaths(dataDir).wal, { recursive: true, force: true }),
  'overwritten bytes in the log': (dataDir, random) => {
    if (!existsSync(dataPaths(dataDir).wal)) return
    changeLog(dataDir, (bytes, end) => {
      // Behind the last valid frame, damage cannot be told from a write that was cut off.
      const at = random.below(Math.max(1, end - 1024))
      bytes.fill(0xff, at, at + 64)
    })
  },
}
