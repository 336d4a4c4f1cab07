/** One run of a function that was given to `transact`: what it has read, and what it is to write. Keys are whole here. */
import { compareBytes, type etcdserverpb, isOpenEnd, mvccpb, textOf } from '@etcd-ts/api'
import type { Calls, Limits } from './calls.ts'
import { bytes } from './codecs.ts'
import type { WriteOptions } from './requests.ts'
import { type WireRange, wholeSpace } from './space.ts'
import { txn } from './txn.ts'
import type { Condition, Step } from './txn-types.ts'

const { KeyValue } = mvccpb
const whole = wholeSpace(bytes)

type Pair = mvccpb.KeyValue

interface Put extends Pick<WriteOptions, 'lease' | 'keepLease'> {
  readonly value: Uint8Array
}

/** A key that the function has read or written, or both. */
interface Known {
  readonly key: Uint8Array
  /** Undefined: not read by its name, nor as one of many. */
  read?: { readonly pair: Pair | undefined }
  /** Undefined: not written. */
  written?: { readonly put: Put | undefined }
}

export class Attempt {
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

  async pairAt(key: Uint8Array): Promise<Pair | undefined> {
    const known = this.#knownAt(key)
    if (known.written === undefined && known.read === undefined) {
      const { kvs } = await this.#range({ key })
      known.read = { pair: kvs[0] }
    }
    return pairOf(known)
  }

  async pairsIn(range: WireRange): Promise<Pair[]> {
    const { kvs } = await this.#range(range)
    this.#ranges.push(range)
    for (const pair of kvs) this.#knownAt(pair.key).read = { pair }
    return Array.from(this.#known.values())
      .filter(({ key }) => isIn(range, key))
      .toSorted((one, other) => compareBytes(one.key, other.key))
      .flatMap((known) => pairOf(known) ?? [])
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
function pairOf({ key, read, written }: Known): Pair | undefined {
  if (written === undefined) return read?.pair
  return written.put && { ...KeyValue.create({ ...read?.pair, key }), value: written.put.value }
}

function isIn({ key: from, rangeEnd: to }: WireRange, key: Uint8Array): boolean {
  return compareBytes(from, key) <= 0 && (isOpenEnd(to) || compareBytes(key, to) < 0)
}
