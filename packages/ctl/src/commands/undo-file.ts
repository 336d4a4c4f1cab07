/**
 * The file that holds the values of an undo while the store does not. Its first line identifies the undo, its last
 * is `END`, and each other line is a `SavedChange` as JSON. It gets its name only once it is complete and synced.
 */
import { createReadStream } from 'node:fs'
import { writeFile } from 'node:fs/promises'
import { mvccpb } from '@etcd-ts/api'
import type { KeyChange } from '@etcd-ts/client'
import { renameDurably, systemDisk, temporaryFile } from '@etcd-ts/platform'
import { fileErrorText } from '../process/file-error.ts'
import { Input } from '../process/input.ts'

/** Bytes are in base64, and the lease ID is decimal. */
interface SavedChange {
  readonly key: string
  /** What to restore; null if the key is to be deleted. */
  readonly before: { readonly value: string; readonly lease: string } | null
  /** The key's mod revision when it was saved; 0 if it did not exist. */
  readonly modRevision: number
}

const END = '{"end":true}'
const CHUNK_CHARS = 1 << 16

export async function saveChanges(
  path: string,
  heading: string,
  changes: AsyncIterable<KeyChange>,
): Promise<void> {
  using draft = draftOf(path)
  await writeFile(draft.path, chunksOf(heading, changes), { flush: true })
  await renameDurably(systemDisk, draft.path, path)
}

function draftOf(path: string): ReturnType<typeof temporaryFile> {
  try {
    return temporaryFile(path)
  } catch (cause) {
    throw new Error(`${fileErrorText(cause)}; give --make-room a file in a writable directory`, { cause })
  }
}

async function* chunksOf(heading: string, changes: AsyncIterable<KeyChange>): AsyncGenerator<string> {
  let chunk = `${heading}\n`
  for await (const { key, before, after } of changes) {
    const saved: SavedChange = {
      key: base64(key),
      before: before ? { value: base64(before.value), lease: String(before.lease) } : null,
      modRevision: after?.modRevision ?? 0,
    }
    chunk += `${JSON.stringify(saved)}\n`
    if (chunk.length < CHUNK_CHARS) continue
    yield chunk
    chunk = ''
  }
  yield `${chunk}${END}\n`
}

/** Of `after`, only the mod revision is known. @throws Error unless the file starts with `heading` and is intact */
export async function* savedChanges(path: string, heading: string): AsyncGenerator<KeyChange> {
  const chunks = createReadStream(path)[Symbol.asyncIterator]() as AsyncIterator<Buffer, undefined>
  const input = new Input(async () => (await chunks.next()).value, { name: path, allowsNul: true })
  if ((await input.readLine()) !== heading)
    throw new Error(`${path} exists, and is not from this undo; give --make-room another file name`)
  for (let number = 2; ; number++) {
    const line = await input.readLine()
    if (line === END) return
    const change = parseChange(line ?? '')
    if (change === undefined)
      throw new Error(
        `${path}: line ${number} is ${line === undefined ? 'missing' : 'invalid'}; use an intact copy, or another file name if --rev is not compacted yet`,
      )
    yield change
  }
}

function parseChange(line: string): KeyChange | undefined {
  try {
    const { key, before, modRevision } = JSON.parse(line) as SavedChange
    if (!Number.isSafeInteger(modRevision)) return undefined
    return {
      key: fromBase64(key),
      before:
        before === null
          ? undefined
          : mvccpb.KeyValue.create({ value: fromBase64(before.value), lease: BigInt(before.lease) }),
      after: mvccpb.KeyValue.create({ modRevision }),
    }
  } catch {
    return undefined // not JSON, or a field is missing or malformed
  }
}

/** `Buffer.from` alone would skip the characters that are not base64. */
function fromBase64(text: string): Uint8Array {
  const bytes = Buffer.from(text, 'base64')
  if (base64(bytes) !== text) throw new Error('invalid base64')
  return bytes
}

export function base64(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString('base64')
}
