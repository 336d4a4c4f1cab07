import type { mvccpb } from '@etcd-ts/api'

/** The default of `--max-txn-ops`. */
const BATCH_KEYS = 128
/** A third of the default of `--max-request-bytes`. */
const BATCH_BYTES = 512 * 1024

type Pair = Pick<mvccpb.KeyValue, 'key' | 'value'>

/** Regroups pairs into batches that each fit into one transaction under the default limits. */
export async function* batchesOf<Item extends Pair>(
  parts: AsyncIterable<readonly Item[]>,
): AsyncGenerator<readonly Item[]> {
  let batch: Item[] = []
  let bytes = 0
  for await (const part of parts) {
    for (const item of part) {
      if (batch.length === BATCH_KEYS || (batch.length > 0 && bytes + sizeOf(item) > BATCH_BYTES)) {
        yield batch
        batch = []
        bytes = 0
      }
      batch.push(item)
      bytes += sizeOf(item)
    }
  }
  if (batch.length > 0) yield batch
}

/** A transaction names each key three times: in its compare and in both branches. */
export function sizeOf({ key, value }: Pair): number {
  return 3 * key.length + value.length
}
