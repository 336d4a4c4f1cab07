import { createReadStream } from 'node:fs'
import { readdir } from 'node:fs/promises'
import { basename, dirname, extname, join } from 'node:path'
import { createGunzip } from 'node:zlib'
import { Input } from '../../process/input.ts'

/** One entry of the audit log. docs/operations/security.md describes the fields. */
export interface AuditLine {
  readonly time: string
  readonly user?: string
  /** The common name of the client's certificate. */
  readonly certificate?: string
  readonly address?: string
  readonly method: string
  readonly request: object
  /** Which branch of a transaction ran. */
  readonly succeeded?: boolean
  readonly revision?: number
  /** False if the request was a no-op. */
  readonly changed?: boolean
  /** The v2 API's counterpart of `revision`. */
  readonly index?: number
  readonly result: string
}

/** The timestamp in the name of a rotated file: `-2006-01-02T15-04-05.000`. */
const TIME = /^-\d{4}-\d\d-\d\dT\d\d-\d\d-\d\d\.\d{3}$/
const COMPRESSED = '.gz'

/**
 * Reads the rotated files of an audit log, oldest first, and then the current file.
 *
 * @param warn called for each malformed line, such as one truncated by a power loss
 * @throws Error if a file cannot be read
 */
export async function* auditLines(path: string, warn: (text: string) => void): AsyncGenerator<AuditLine> {
  for (const file of [...(await olderThan(path)), path]) {
    const bytes = createReadStream(file)
    const plain = file.endsWith(COMPRESSED) ? bytes.pipe(createGunzip()) : bytes
    bytes.on('error', (error) => plain.destroy(error))
    const chunks = plain[Symbol.asyncIterator]() as AsyncIterator<Buffer, undefined>
    const input = new Input(async () => (await chunks.next()).value, { name: file, allowsNul: true })
    let number = 0
    for (let text = await input.readLine(); text !== undefined; text = await input.readLine()) {
      number++
      if (text.trim() === '') continue
      const line = parseLine(text)
      if (line === undefined) warn(`${file}:${number}: malformed audit log entry`)
      else yield line
    }
  }
}

/** The rotated files, oldest first. */
async function olderThan(path: string): Promise<string[]> {
  const extension = extname(path)
  const prefix = basename(path, extension)
  const isOlder = (name: string): boolean => {
    const plain = name.endsWith(COMPRESSED) ? name.slice(0, -COMPRESSED.length) : name
    if (!plain.startsWith(prefix) || !plain.endsWith(extension)) return false
    return TIME.test(plain.slice(prefix.length, plain.length - extension.length))
  }
  const names = await readdir(dirname(path))
  return names
    .filter(isOlder)
    .sort()
    .map((name) => join(dirname(path), name))
}

function parseLine(text: string): AuditLine | undefined {
  try {
    const line = JSON.parse(text) as Partial<AuditLine> | null
    const { time, method, request, result } = line ?? {}
    const isWhole =
      [time, method, result].every((field) => typeof field === 'string') &&
      typeof request === 'object' &&
      request !== null
    return isWhole ? (line as AuditLine) : undefined
  } catch {
    return undefined
  }
}
