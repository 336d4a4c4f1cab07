import { prefix } from '@etcd-ts/client/web'
import { request } from '../../session/session.ts'
import { pagedKeys, wireRange } from '../paged-keys.ts'
import { fileEnd, fileStart, pairText } from './pairs-file.ts'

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
  const keys = prefix(path)
  const { header, count } = await request((_, { core }) =>
    core.kv.range({ ...wireRange(keys), countOnly: true }),
  )
  // Browsers spill large blobs to disk, so the export need not fit in memory.
  const parts: BlobPart[] = [fileStart(header!)]
  let done = 0
  for await (const pairs of pagedKeys(keys, { keysOnly: false, revision: header!.revision })) {
    if (signal.aborted) return undefined
    if (pairs.length > 0) parts.push(new Blob([done > 0 ? ',' : '', pairs.map(pairText).join(',')]))
    done += pairs.length
    onStep({ done, total: count })
  }
  return new Blob([...parts, fileEnd(count)], { type: 'application/json' })
}

export function fileNameOf(path: string): string {
  return `${path.replace(/[^\p{L}\p{N}.]+/gu, '-').replace(/^-|-$/g, '') || 'etcd'}.json`
}
