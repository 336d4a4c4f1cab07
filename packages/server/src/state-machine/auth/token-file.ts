/**
 * The file that preserves simple tokens across restarts: one JSON object per line. It holds only digests, never
 * tokens or password hashes.
 *
 *     {"digest":"<SHA-256 of the prefix>","user":"alice","password":"<SHA-256 of the hash>","index":7,"expiryMs":<wall time>}
 */
import { createHash } from 'node:crypto'
import type { Disk } from '@etcd-ts/platform'

export interface SavedToken {
  readonly digest: string
  readonly user: string
  readonly password: string
  readonly index: number
  readonly expiryMs: number
}

export function digestOf(secret: string | Uint8Array): string {
  return createHash('sha256').update(secret).digest('base64')
}

/** Loads the saved tokens. A missing or corrupt file yields none, and clients have to authenticate again. */
export function readTokens(disk: Pick<Disk, 'exists' | 'readFile'>, path: string): SavedToken[] {
  if (!disk.exists(path)) return []
  const lines = Buffer.from(disk.readFile(path)).toString().split('\n').slice(0, -1)
  try {
    return lines.map((line) => JSON.parse(line) as SavedToken)
  } catch {
    return [] // torn by a power failure during the write
  }
}

export function encodeTokens(tokens: readonly SavedToken[]): string {
  return tokens.map((token) => `${JSON.stringify(token)}\n`).join('')
}
