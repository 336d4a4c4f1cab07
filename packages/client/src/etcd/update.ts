/** Read-modify-write of a single key. */
import { mvccpb, textOf } from '@etcd-ts/api'
import type { Limits } from './calls.ts'
import { bytes } from './codecs.ts'
import { ConflictError } from './errors.ts'
import { afterWrite } from './invalid-value.ts'
import { changeIf, get, type Guards } from './key-operations.ts'
import type { Key } from './keys.ts'
import type { Keyspace, Scope } from './keyspace.ts'
import type { Found, WriteOptions } from './requests.ts'
import { takeTurn, type Turn } from './turns.ts'
import { unchanged } from './txn/txn.ts'

/** The options of `update`. */
export interface UpdateOptions extends Pick<Guards, 'holding'>, Limits {
  /** The lease to attach. Default: the key keeps its current lease. */
  readonly lease?: WriteOptions['lease']
}

/** Computes the new value for `update`. Returning undefined leaves the key unchanged. */
export type Updater<Read, Written> = (
  value: Read | undefined,
  entry: Found<Read>,
) => Written | undefined | Promise<Written | undefined>

export async function update<Read, Written>(
  { calls, space }: Scope<Read, Written>,
  key: Key,
  change: Updater<Read, Written>,
  options: UpdateOptions = {},
): Promise<Found<Read>> {
  const { lease, holding } = options
  const limits = calls.sharedLimits(options)
  // The state passes from one update to the next as bytes, because their codecs may differ.
  const raw = { calls, space: space.below('', bytes) as Keyspace<Uint8Array, Uint8Array> }
  let state = await get(raw, key, limits())
  // Their prefixes may differ too.
  const name = state.key
  let turn: Turn | undefined
  try {
    for (;;) {
      const entry = decoded(space, name, state)
      const edit = state.value && space.beginUpdate(state.value)
      if (edit !== undefined) Object.assign(entry, { value: edit.value })
      let value: Uint8Array
      try {
        const changed = await change(entry.value, entry)
        if (changed === undefined) return entry
        value = space.encode(key, changed, edit)
      } finally {
        edit?.end()
      }
      if (turn === undefined) {
        turn = await takeTurn(calls, textOf(space.keyOf(key)), limits())
        if (turn.latest !== undefined && turn.latest.revision !== state.revision) {
          state = turn.latest
          continue
        }
      }
      const keepLease = lease === undefined && state.revision > 0
      const guards = { ...limits(), ifRevision: state.revision, holding }
      try {
        const steps = [{ put: key, value, lease, keepLease }, { get: key }] as const
        const [, written] = await changeIf(raw, key, steps, guards, unchanged(key, state.revision))
        turn.end(written)
        return afterWrite(() => decoded(space, name, written))
      } catch (error) {
        if (!(error instanceof ConflictError)) throw error
        state = error.current as Found<Uint8Array>
      }
    }
  } finally {
    turn?.pass()
  }
}

function decoded<Read>(space: Keyspace<Read, never>, key: string, state: Found<Uint8Array>): Found<Read> {
  if (state.value === undefined) return state
  const { value, revision: modRevision, created: createRevision, version, lease } = state
  const keyValue = { key: space.keyOf(key), value, modRevision, createRevision, version, lease }
  return space.entryOf(mvccpb.KeyValue.create(keyValue), key)
}
