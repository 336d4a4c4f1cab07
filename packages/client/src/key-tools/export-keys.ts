import { prefix } from '../etcd/keys.ts'
import { entryText, FILE_END, fileStart } from './file-format.ts'
import { type PageOptions, pagesOf, wireRange } from './pages.ts'
import type { Target } from '../history/requests.ts'

export interface ExportPart {
  readonly text: string
  /** The number of keys up to and including this part. */
  readonly done: number
  readonly total: number
}

/**
 * Yields the file of all keys that start with `start`, at one revision (default: the current one). After a failure,
 * the parts so far are not a valid file.
 *
 * @throws ApiError, such as `compacted` if the revision is compacted before the last page; RpcError
 */
export async function* exportKeys(
  target: Target,
  start: string,
  paging: Omit<PageOptions, 'keysOnly'>,
): AsyncGenerator<ExportPart, void, undefined> {
  const keys = prefix(start)
  const request = {
    ...wireRange(keys),
    countOnly: true,
    serializable: paging.serializable,
    revision: BigInt(paging.revision ?? 0),
  }
  const { header, count: total } = await target(({ kv }, options) => kv.range(request, options))
  const revision = paging.revision || header!.revision
  let done = 0
  yield { text: fileStart(keys.from, header!.clusterId, revision), done, total }
  for await (const page of pagesOf(target, keys, { ...paging, revision })) {
    const text = page.map((pair) => `${done++ === 0 ? '' : ','}\n    ${entryText(pair)}`).join('')
    yield { text, done, total }
  }
  yield { text: FILE_END, done, total }
}
