import { prefix } from '@etcd-ts/client/web'
import { ask } from '../../session/session.ts'
import { keysInSteps } from '../steps/keys-in-steps.ts'
import { wireRange } from '../steps/wire-range.ts'
import { fileEnd, fileStart, pairText } from './pairs-file.ts'

/** How far something is. */
export interface Steps {
  readonly done: number
  readonly total: number | undefined
}

/**
 * Reads all keys that begin with `path`, as they are at one moment, into a file.
 *
 * @returns undefined when `signal` has ended it
 */
export async function readIntoFile(
  path: string,
  onStep: (steps: Steps) => void,
  signal: AbortSignal,
): Promise<Blob | undefined> {
  const keys = prefix(path)
  const { header, count } = await ask((_, { core }) => core.kv.range({ ...wireRange(keys), countOnly: true }))
  // The browser keeps blobs on its disk when they grow.
  const parts: BlobPart[] = [fileStart(header!)]
  let done = 0
  for await (const pairs of keysInSteps(keys, { keysOnly: false, revision: header!.revision })) {
    if (signal.aborted) return undefined
    if (pairs.length > 0) parts.push(new Blob([done > 0 ? ',' : '', pairs.map(pairText).join(',')]))
    done += pairs.length
    onStep({ done, total: count })
  }
  return new Blob([...parts, fileEnd(count)], { type: 'application/json' })
}

/** What a folder is called as a file. */
export function fileNameOf(path: string): string {
  return `${path.replace(/[^\p{L}\p{N}.]+/gu, '-').replace(/^-|-$/g, '') || 'etcd'}.json`
}
