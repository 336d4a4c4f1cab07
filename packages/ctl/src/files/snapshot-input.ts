/** Where `snapshot restore` and `snapshot status` read from: a file, a gzip file, a pipe or standard input. */
import { closeSync, createReadStream, openSync, readSync, statSync } from 'node:fs'
import { pipeline } from 'node:stream'
import { createGunzip } from 'node:zlib'
import type { Invocation } from '../cli/command.ts'
import { onlyArgument } from '../connection/client-command.ts'
import { logLine } from '../connection/environment.ts'
import { humanSize } from '../output/size.ts'
import { badArguments } from '../process/exit.ts'
import type { Io } from '../process/io.ts'

type Chunks = AsyncIterable<Uint8Array>

const GZIP_MAGIC = Buffer.from('1f8b', 'hex')
/** Of bbolt and of LMDB, in either byte order. Each follows the header of the first page. */
const DATABASE_MAGIC = /edda0ced|ed0cdaed|dec0efbe|beefc0de/
const MAGIC_BYTES = 64
/** How the files of other tools begin, in hexadecimal. */
const PACKINGS: Readonly<Record<string, RegExp>> = {
  zstd: /^(28b52ffd|502a4d18)/,
  xz: /^fd377a585a00/,
  bzip2: /^425a68/,
  lz4: /^04224d18/,
  zip: /^504b0304/,
  '7z': /^377abcaf271c/,
  tar: /^.{514}7573746172/,
  age: /^6167652d656e6372797074696f6e/,
  openssl: /^53616c7465645f5f/,
  gpg: /^(8c..04|84..03|85....03|2d2d2d2d2d424547494e20504750)/,
}
const HEAD_BYTES = 512
const REPORT_EVERY_MS = 1000

/** The file argument, or a name for standard input. @throws ExitError */
export function inputName({ args, flags, command }: Invocation): string {
  if (!flags.bool('stdin'))
    return onlyArgument(args, `snapshot ${command.name} requires exactly one argument`)
  if (args.length > 0) throw badArguments('--stdin takes no file name')
  if (process.stdin.isTTY) throw badArguments('--stdin needs a pipe or a redirected file')
  return '/dev/stdin'
}

/** The decompressed snapshot, or undefined if `path` can be read in place. @throws a file system error */
export function streamedInput(path: string, { flags, io }: Invocation): Chunks | undefined {
  if (flags.bool('stdin')) return unpacked(() => process.stdin, path, io)
  const found = statSync(path, { throwIfNoEntry: false })
  if (!found && path === '-') throw new Error('there is no file named -; use --stdin for standard input')
  if (!found || found.isDirectory() || (found.isFile() && !isPackedFile(path))) return undefined
  return unpacked(() => createReadStream(path), path, io)
}

function isPackedFile(path: string): boolean {
  const head = Buffer.alloc(HEAD_BYTES)
  const descriptor = openSync(path, 'r')
  try {
    readSync(descriptor, head, 0, head.length, 0)
    return head.indexOf(GZIP_MAGIC) === 0 || packingOf(head) !== undefined
  } finally {
    closeSync(descriptor)
  }
}

function packingOf(head: Buffer): string | undefined {
  const hex = head.toString('hex', 0, HEAD_BYTES)
  return Object.entries(PACKINGS).find(([, magic]) => magic.test(hex))?.[0]
}

async function* unpacked(open: () => Chunks, path: string, io: Io): Chunks {
  let input = await peek(open())
  if (input.head.indexOf(GZIP_MAGIC) === 0) input = await peek(gunzipped(input.chunks, path))
  if (input.head.length === 0) throw new Error(`${path} is empty`)
  // Checked now, so that the wrong stream does not fill the disk first.
  if (!DATABASE_MAGIC.test(input.head.toString('hex', 0, MAGIC_BYTES))) {
    const tool = packingOf(input.head)
    const hint = tool === undefined ? '' : `: it was written by ${tool}`
    throw new Error(`${path} is not a snapshot; decrypt or unpack it first (only gzip is built in)${hint}`)
  }
  let sizeBytes = 0
  let reportedMs = performance.now()
  for await (const chunk of input.chunks) {
    yield chunk
    sizeBytes += chunk.length
    if (performance.now() - reportedMs < REPORT_EVERY_MS) continue
    reportedMs = performance.now()
    logLine(io, 'info', 'receiving snapshot', { path, size: humanSize(sizeBytes) })
  }
}

async function* gunzipped(chunks: Chunks, path: string): Chunks {
  try {
    yield* pipeline(chunks, createGunzip({ chunkSize: 256 * 1024 }), () => undefined) // the iteration throws the error
  } catch (error) {
    throw new Error(`cannot decompress ${path}: ${(error as Error).message}`, { cause: error })
  }
}

/** Reads the first bytes of a stream. `chunks` includes them. */
async function peek(stream: Chunks): Promise<{ readonly head: Buffer; readonly chunks: Chunks }> {
  const iterator = stream[Symbol.asyncIterator]()
  let head = Buffer.alloc(0)
  while (head.length < HEAD_BYTES) {
    const next = await iterator.next()
    if (next.done === true) break
    head = Buffer.concat([head, next.value])
  }
  async function* chunks(): Chunks {
    yield head
    yield* { [Symbol.asyncIterator]: () => iterator }
  }
  return { head, chunks: chunks() }
}
