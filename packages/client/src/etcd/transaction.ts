import { compareBytes, type etcdserverpb, isOpenEnd, mvccpb, textOf } from '@etcd-ts/api'
import type { Limits, Calls } from './calls.ts'
import { type Codec, bytes } from './codecs.ts'
import type { Entry } from './entry.ts'
import { EtcdError } from './errors.ts'
import { everything, type Key, type Keys } from './keys.ts'
import { found, type Found, type WriteOptions } from './requests.ts'
import { type Keyspace, type Scope, type WireRange, rootKeyspace } from './keyspace.ts'
import type { Condition, Step } from './txn-types.ts'
import { txn } from './txn.ts'

/**
 * What a function given to `transact` reads and writes through. All reads see the same revision, and what the transaction has
 * written itself; nothing is written before the function has ended.
 */
export class Transaction<Read = string, Written = string | Uint8Array> {
  readonly #attempt: Attempt
  readonly #space: Keyspace<Read, Written>

  /** @internal */
  constructor(attempt: Attempt, space: Keyspace<Read, Written>) {
    this.#attempt = attempt
    this.#space = space
  }

  /** The same transaction among the keys below a prefix. */
  at(prefix: Key): Transaction<Read, Written>
  /** The same transaction among the keys below a prefix, with values of another type. */
  at<InnerRead, InnerWritten>(
    prefix: Key,
    codec: Codec<InnerRead, InnerWritten>,
  ): Transaction<InnerRead, InnerWritten>
  at(prefix: Key, codec?: Codec<unknown, never>): Transaction<unknown, never> {
    return new Transaction(this.#attempt, this.#space.below(prefix, codec))
  }

  /** The entry of a key. Of one that the transaction has written itself, the value alone means something. */
  async get(key: Key): Promise<Found<Read>> {
    return found(this.#space, key, await this.#attempt.get(this.#space.keyOf(key)))
  }

  /** The entries of many keys, in the order of their keys. One transaction can depend on about a hundred. */
  async list(keys: Keys = everything): Promise<Entry<Read>[]> {
    const pairs = await this.#attempt.list(this.#space.rangeOf(keys))
    return pairs.map((pair) => this.#space.entryOf(pair))
  }

  /** Sets a value when the transaction is made. */
  put(key: Key, value: Written, options: Omit<WriteOptions, 'previous'> = {}): void {
    this.#attempt.put(this.#space.keyOf(key), { ...options, value: this.#space.encode(key, value) })
  }

  /** Deletes a key when the transaction is made. */
  delete(key: Key): void {
    this.#attempt.delete(this.#space.keyOf(key))
  }
}

/** Runs `work` until what it has read is still true when its changes are made. */
export async function transact<Read, Written, Result>(
  { calls, space }: Scope<Read, Written>,
  work: (tx: Transaction<Read, Written>) => Promise<Result>,
  options?: Limits,
): Promise<Result> {
  const limits = calls.sharedLimits(options)
  for (;;) {
    const attempt = new Attempt(calls, limits)
    try {
      const result = await work(new Transaction(attempt, space))
      if (await attempt.commit()) return result
    } catch (error) {
      // The revision that was read is gone; a newer one is as good.
      if (!(error instanceof EtcdError && error.reason === 'compacted')) throw error
    }
  }
}

/** One run of a function that was given to `transact`: what it has read, and what it is to write. Keys are whole here. */

const whole = rootKeyspace(bytes)

interface Put extends Pick<WriteOptions, 'lease' | 'keepLease'> {
  readonly value: Uint8Array
}

/** A key that the function has read or written, or both. */
interface Known {
  readonly key: Uint8Array
  /** Undefined: not read by its name, nor as one of many. */
  read?: { readonly pair: mvccpb.KeyValue | undefined }
  /** Undefined: not written. */
  written?: { readonly put: Put | undefined }
}

class Attempt {
  readonly #calls: Calls
  readonly #limits: () => Limits
  /** What all reads see; the first of them decides. */
  #revision: Promise<number> | undefined
  readonly #known = new Map<string, Known>()
  readonly #ranges: WireRange[] = []

  constructor(calls: Calls, limits: () => Limits) {
    this.#calls = calls
    this.#limits = limits
  }

  put(key: Uint8Array, put: Put): void {
    this.#knownAt(key).written = { put }
  }

  delete(key: Uint8Array): void {
    this.#knownAt(key).written = { put: undefined }
  }

  async get(key: Uint8Array): Promise<mvccpb.KeyValue | undefined> {
    const known = this.#knownAt(key)
    if (known.written === undefined && known.read === undefined) {
      const { kvs } = await this.#range({ key })
      known.read = { pair: kvs[0] }
    }
    return keyValueOf(known)
  }

  async list(range: WireRange): Promise<mvccpb.KeyValue[]> {
    const { kvs } = await this.#range(range)
    this.#ranges.push(range)
    for (const pair of kvs) this.#knownAt(pair.key).read = { pair }
    return Array.from(this.#known.values())
      .filter(({ key }) => isIn(range, key))
      .toSorted((one, other) => compareBytes(one.key, other.key))
      .flatMap((known) => keyValueOf(known) ?? [])
  }

  /** Makes the changes, if what was read is still true. @returns false when it is not */
  async commit(): Promise<boolean> {
    const steps: Step<Uint8Array>[] = []
    const conditions: Condition<Uint8Array>[] = []
    for (const { key, read, written } of this.#known.values()) {
      if (written !== undefined) steps.push(written.put ? { put: key, ...written.put } : { delete: key })
      if (read !== undefined) conditions.push({ key, revision: read.pair?.modRevision ?? 0 })
    }
    // All reads have seen one revision, so that without changes there is nothing to make sure of.
    if (steps.length === 0) return true
    const revision = (await this.#revision) ?? 0
    for (const { key: from, rangeEnd: to } of this.#ranges) {
      conditions.push({ key: { from, to }, below: { revision: revision + 1 } })
    }
    const { succeeded } = await txn(
      { calls: this.#calls, space: whole },
      { if: conditions, do: steps },
      this.#limits(),
    )
    return succeeded
  }

  #knownAt(key: Uint8Array): Known {
    const name = textOf(key)
    let known = this.#known.get(name)
    if (known === undefined) {
      known = { key }
      this.#known.set(name, known)
    }
    return known
  }

  async #range(request: Partial<WireRange>): Promise<etcdserverpb.RangeResponse> {
    const read = (revision?: bigint): Promise<etcdserverpb.RangeResponse> => {
      const there = { ...request, revision }
      return this.#calls.repeatable(this.#limits(), (options) => this.#calls.core.kv.range(there, options))
    }
    if (this.#revision !== undefined) return read(BigInt(await this.#revision))
    const first = read()
    this.#revision = first.then(({ header }) => header!.revision)
    this.#revision.catch(() => undefined) // the failure is that of `first`
    return first
  }
}

/** What a key is to the function: as it has written it, else as it was read. */
function keyValueOf({ key, read, written }: Known): mvccpb.KeyValue | undefined {
  if (written === undefined) return read?.pair
  return written.put && { ...mvccpb.KeyValue.create({ ...read?.pair, key }), value: written.put.value }
}

function isIn({ key: from, rangeEnd: to }: WireRange, key: Uint8Array): boolean {
  return compareBytes(from, key) <= 0 && (isOpenEnd(to) || compareBytes(key, to) < 0)
}
