/** Compares an import file with the store, and writes the keys that differ. */
import { compareBytes, type mvccpb } from '@etcd-ts/api'
import { type KeyChange, type Undone, undoChanges } from '@etcd-ts/client/web'
import { request } from '../../session/session.ts'
import { type FilePart, partsOf } from './pairs-file.ts'

/** A key that differs between the file (`there`) and the store (`here`). `newer`: modified after the export. */
export interface Difference {
  readonly type: 'created' | 'changed' | 'newer'
  readonly there: mvccpb.KeyValue
  readonly here: mvccpb.KeyValue | undefined
}

export interface Comparison {
  readonly differences: readonly Difference[]
  readonly compared: number
}

/** The default of `--max-txn-ops` is 128. */
const KEYS_MAX = 100
const BYTES_MAX = 500_000

/** Compares a file with the store at `revision`, in batches. @throws PairsFileError, EtcdError */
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
  const { header, responses } = await request((_, { core }) => core.kv.txn({ success: reads }))
  // Revisions are comparable only if the file came from this cluster.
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

export interface Confirmation {
  /** The revision of the preview. Keys modified after it are skipped. */
  readonly revision: number
  readonly withNewer: boolean
}

/** Writes the keys that differ from the store. `onStep` gets the number of pairs since its previous call. */
export function writeFrom(
  file: Blob,
  { revision, withNewer }: Confirmation,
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
  return request((_, { core }) => undoChanges(core, changes()))
}
