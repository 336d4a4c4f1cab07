import { randomUUID } from 'node:crypto'
import { createReadStream, fstatSync, openSync, readSync, statSync, unlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { FileSource } from '@etcd-ts/client/key-tools'
import { fileErrorText } from '../process/file-error.ts'

const CHUNK_BYTES = 32 * 1024

/**
 * Opens a file, a pipe or standard input (`-`) to be read several times, until the process exits. The first read of
 * a pipe copies it to a temporary file, which has no name and so is never left behind.
 *
 * @throws a file system error
 */
export function rereadable(path: string): FileSource {
  const found = path === '-' ? undefined : statSync(path)
  if (found?.isDirectory()) throw new Error(`${path} is a directory: specify a file`)
  if (found?.isFile()) return sourceOf(openSync(path, 'r'))
  const name = join(tmpdir(), `etcdctl-${randomUUID()}`)
  const descriptor = copying(() => openSync(name, 'wx+', 0o600))
  unlinkSync(name)
  let copy: FileSource | undefined
  return async function* () {
    if (copy) return yield* copy()
    for await (const chunk of (found ? createReadStream(path) : process.stdin) as AsyncIterable<Buffer>) {
      copying(() => writeFileSync(descriptor, chunk))
      yield chunk
    }
    copy = sourceOf(descriptor)
  }
}

function copying<Result>(step: () => Result): Result {
  try {
    return step()
  } catch (cause) {
    const text = `cannot copy the input to ${tmpdir()} (${fileErrorText(cause)}); set TMPDIR, or specify a file`
    throw new Error(text, { cause })
  }
}

function sourceOf(descriptor: number): FileSource {
  const opened = fstatSync(descriptor)
  return async function* () {
    for (let at = 0; ;) {
      const chunk = Buffer.allocUnsafe(CHUNK_BYTES)
      const length = readSync(descriptor, chunk, 0, CHUNK_BYTES, at)
      const { mtimeMs, size } = fstatSync(descriptor)
      if (mtimeMs !== opened.mtimeMs || size !== opened.size)
        throw new Error('the file changed while it was being read')
      if (length === 0) return
      at += length
      yield chunk.subarray(0, length)
    }
  }
}
