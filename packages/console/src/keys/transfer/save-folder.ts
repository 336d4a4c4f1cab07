import { exportKeys } from '@etcd-ts/client/key-tools'
import { PAGE_BYTES, target } from '../target.ts'
import { mayBeStale } from '../staleness.ts'

export interface Steps {
  readonly done: number
  readonly total: number | undefined
}

/** Exports all keys with the prefix `path` at a single revision. @returns undefined if `signal` aborted */
export async function readIntoFile(
  path: string,
  onStep: (steps: Steps) => void,
  signal: AbortSignal,
): Promise<Blob | undefined> {
  // Browsers spill large blobs to disk, so the export need not fit in memory.
  const parts: Blob[] = []
  for await (const { text, done, total } of exportKeys(target, path, {
    pageBytes: PAGE_BYTES,
    serializable: mayBeStale.peek(),
  })) {
    if (signal.aborted) return undefined
    parts.push(new Blob([text]))
    onStep({ done, total })
  }
  return new Blob(parts, { type: 'application/json' })
}

export function fileNameOf(path: string): string {
  return `${path.replace(/[^\p{L}\p{N}.]+/gu, '-').replace(/^-|-$/g, '') || 'etcd'}.json`
}
