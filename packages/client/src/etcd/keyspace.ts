import { EMPTY, type mvccpb, textOf } from '@etcd-ts/api'
import type { Calls } from './calls.ts'
import type { Codec } from './codecs.ts'
import type { Entry } from './entry.ts'
import { EtcdError } from './errors.ts'
import { bytesOfKey, endOfPrefix, isKeys, type Key, type Keys } from './keys.ts'

/** As requests of etcd name keys. */
export interface WireRange {
  readonly key: Uint8Array
  readonly rangeEnd: Uint8Array
}

/** In requests: the smallest key; as the end of a range: no end. */
const ZERO = Uint8Array.of(0)

/** Where the keys of a store lie, and how its values are written: between what a program says and what etcd is asked. */
export class Keyspace<Read, Written> {
  /** What its keys begin with. */
  readonly prefix: Uint8Array
  readonly #codec: Codec<Read, Written>

  constructor(prefix: Uint8Array, codec: Codec<Read, Written>) {
    this.prefix = prefix
    this.#codec = codec
  }

  /** The space below `prefix` in this one. @param codec default: the same */
  below(prefix: Key, codec?: Codec<unknown, never>): Keyspace<unknown, never> {
    return new Keyspace(this.keyOf(prefix), codec ?? this.#codec)
  }

  keyOf(key: Key): Uint8Array {
    return this.#prefixed(bytesOfKey(key))
  }

  /** One key, or many. */
  selectionOf(keys: Key | Keys): Partial<WireRange> {
    return isKeys(keys) ? this.rangeOf(keys) : { key: this.keyOf(keys) }
  }

  rangeOf(keys: Keys): WireRange {
    if (!isKeys(keys))
      throw new TypeError('a string is one key; many are prefix(..), range(..) or everything')
    const { from, to } = keys
    const key = this.#prefixed(from)
    const rangeEnd = to === undefined ? endOfPrefix(this.prefix) : this.#prefixed(to)
    return { key: key.length === 0 ? ZERO : key, rangeEnd: rangeEnd ?? ZERO }
  }

  /** The name of a key in this space. */
  nameOf(key: Uint8Array): string {
    return textOf(this.prefix.length === 0 ? key : key.subarray(this.prefix.length))
  }

  /** @throws EtcdError `invalidValue` when the codec refuses it */
  encode(key: Key, value: Written): Uint8Array {
    try {
      return this.#codec.encode(value)
    } catch (cause) {
      const name = typeof key === 'string' ? key : textOf(key)
      throw new EtcdError('invalidValue', `cannot write ${JSON.stringify(name)}: ${textOfError(cause)}`, {
        cause,
      })
    }
  }

  /**
   * @param name the key's, where it is known
   * @throws EtcdError `invalidValue` when the codec refuses the value
   */
  entryOf(pair: mvccpb.KeyValue, name = this.nameOf(pair.key)): Entry<Read> {
    return entry(pair, name, this.#decode(pair, name))
  }

  /** An entry whose value was not asked for. */
  keyEntryOf(pair: mvccpb.KeyValue): Entry<undefined> {
    return entry(pair, this.nameOf(pair.key), undefined)
  }

  #decode({ value, modRevision }: mvccpb.KeyValue, name: string): Read {
    try {
      return this.#codec.decode(value)
    } catch (cause) {
      const location = `${JSON.stringify(name)} at revision ${modRevision}`
      throw new EtcdError('invalidValue', `cannot read ${location}: ${textOfError(cause)}`, { cause })
    }
  }

  #prefixed(key: Uint8Array): Uint8Array {
    const { prefix } = this
    if (prefix.length === 0) return key
    if (key.length === 0) return prefix
    const whole = new Uint8Array(prefix.length + key.length)
    whole.set(prefix)
    whole.set(key, prefix.length)
    return whole
  }
}

/** The keys and values of a whole cluster. */
export function rootKeyspace<Read, Written>(codec: Codec<Read, Written>): Keyspace<Read, Written> {
  return new Keyspace(EMPTY, codec)
}

function entry<Value>(pair: mvccpb.KeyValue, key: string, value: Value): Entry<Value> {
  const { modRevision: revision, createRevision: created, version, lease } = pair
  return { key, value, revision, created, version, lease }
}

function textOfError(error: unknown): string {
  return error instanceof Error ? error.message : String(error)
}

/** Where a call goes, and what the names and values in it mean. */
export interface Scope<Read, Written> {
  readonly calls: Calls
  readonly space: Keyspace<Read, Written>
}
