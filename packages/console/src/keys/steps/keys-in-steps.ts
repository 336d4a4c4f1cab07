import type { mvccpb } from '@etcd-ts/api'
import type { Keys } from '@etcd-ts/client/web'
import { endOf } from '../../rights/key-order.ts'
import { ask } from '../../session/session.ts'
import { wireRange } from './wire-range.ts'

/** A step is to hold no more than that, so that the page answers in between. The first one does not know how large the values are. */
const STEP_BYTES = 500_000
const KEYS_AT_FIRST = 64
const KEYS_MAX = 2000
/** What a key costs beside its bytes. */
const KEY_BYTES = 150

export interface StepOptions {
  /** Leaves the values away. */
  readonly keysOnly: boolean
  /** Of the store; default: the newest at each step. */
  readonly revision?: number | undefined
}

/** Reads the keys of a range, however many they are, in steps that take the page a moment each. @throws EtcdError */
export async function* keysInSteps(
  { from, to }: Keys,
  { keysOnly, revision }: StepOptions,
): AsyncGenerator<readonly mvccpb.KeyValue[], void, undefined> {
  let limit = KEYS_AT_FIRST
  for (let next = from; ;) {
    const request = {
      ...wireRange({ from: next, to }),
      keysOnly,
      limit: BigInt(limit),
      ...(revision !== undefined && { revision: BigInt(revision) }),
    }
    const { kvs, more } = await ask((_, { core }) => core.kv.range(request))
    yield kvs
    const last = kvs.at(-1)
    if (!more || last === undefined) return
    next = endOf(last.key)
    const bytes = kvs.reduce((sum, { key, value }) => sum + KEY_BYTES + key.length + value.length, 0)
    const fitting = Math.ceil((kvs.length * STEP_BYTES) / bytes)
    limit = Math.min(fitting, 4 * limit, KEYS_MAX)
  }
}
