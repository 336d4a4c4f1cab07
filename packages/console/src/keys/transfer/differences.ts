/** What the keys of a file would change. */
import { compareBytes, type mvccpb } from '@etcd-ts/api'
import { type KeyChange, type Undone, undoChanges } from '@etcd-ts/client/web'
import { ask } from '../../session/session.ts'
import { type FilePart, partsOf } from './pairs-file.ts'

/** A key that is another one in the file. `newer`: it was changed after the file was saved. */
export interface Difference {
  readonly type: 'created' | 'changed' | 'newer'
  readonly there: mvccpb.KeyValue
  readonly here: mvccpb.KeyValue | undefined
}

export interface Comparison {
  readonly differences: readonly Difference[]
  /** Pairs that have been compared. */
  readonly compared: number
}

/** The default of `--max-txn-ops` is 128. */
const KEYS_MAX = 100
const BYTES_MAX = 500_000

/** Compares a file with what was there at a revision, a part at a time. @throws PairsFileError, EtcdError */
export async function* differencesOf(
  file: Blob,
  revision: number,
): AsyncGenerator<Comparison, void, undefined> {
  let clusterId: bigint | undefined
  for await (const { header, pairs } of partsOf(file)) {
    clusterId = header?.clusterId ?? clusterId
    for (const batch of batchesOf(pairs)) yield await compare(batch, { clusterId, revision })
  }
}

function* batchesOf(pairs: FilePart['pairs']): Generator<readonly mvccpb.KeyValue[], void, undefined> {
  let batch: mvccpb.KeyValue[] = []
  let bytes = 0
  for (const pair of pairs) {
    batch.push(pair)
    bytes += pair.value.length
    if (batch.length < KEYS_MAX && bytes < BYTES_MAX) continue
    yield batch
    batch = []
    bytes = 0
  }
  if (batch.length > 0) yield batch
}

async function compare(
  pairs: readonly mvccpb.KeyValue[],
  { clusterId, revision }: { readonly clusterId: bigint | undefined; readonly revision: number },
): Promise<Comparison> {
  const reads = pairs.map(({ key }) => {
    return { request: { case: 'requestRange', value: { key, revision: BigInt(revision) } } } as const
  })
  const { header, responses } = await ask((_, { core }) => core.kv.txn({ success: reads }))
  // Revisions of another cluster say nothing of this one's.
  const isOwn = clusterId === header!.clusterId
  const differences = pairs.flatMap((there, i): Difference[] => {
    const { response } = responses[i]!
    const here = response?.case === 'responseRange' ? response.value.kvs[0] : undefined
    if (here === undefined) return [{ type: 'created', there, here }]
    if (compareBytes(here.value, there.value) === 0) return []
    return [{ type: isOwn && here.modRevision > there.modRevision ? 'newer' : 'changed', there, here }]
  })
  return { differences, compared: pairs.length }
}

/** What somebody has seen before he agreed. */
export interface Agreement {
  /** That the file was compared with: keys that have changed since are left alone. */
  readonly revision: number
  /** Whether keys that were changed after the file was saved are replaced, too. */
  readonly withNewer: boolean
}

/**
 * Writes the keys of a file that differ.
 *
 * @param onStep gets the number of pairs that have been looked at since the last step
 * @returns how many were written, and how many left alone
 */
export function writeFrom(
  file: Blob,
  { revision, withNewer }: Agreement,
  onStep: (pairs: number) => void,
  signal: AbortSignal,
): Promise<Undone> {
  const changes = async function* (): AsyncGenerator<KeyChange, void, undefined> {
    for await (const { differences, compared } of differencesOf(file, revision)) {
      if (signal.aborted) return
      for (const { type, there, here } of differences)
        if (type !== 'newer' || withNewer) yield { key: there.key, before: there, after: here }
      onStep(compared)
    }
  }
  return ask((_, { core }) => undoChanges(core, changes()))
}
