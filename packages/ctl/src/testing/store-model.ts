/** A model of a cluster's keys and leases, and a generator of random writes for both the model and the cluster. */
import assert from 'node:assert/strict'
import { isDeepStrictEqual } from 'node:util'
import type { mvccpb } from '@etcd-ts/api'
import { type Client, prefixEnd } from '@etcd-ts/client'
import type { SeededRandom } from '@etcd-ts/testkit'

const ALL_KEYS = { key: Buffer.of(0), rangeEnd: Buffer.of(0) }
/** Enough keys for a write to be applied in several steps, and for a deletion's tombstones to be deferred. */
export const MANY_KEYS = 2500

export interface Pair {
  /** The start of the value, and its length. */
  readonly value: string
  readonly created: number
  readonly modified: number
  readonly version: number
  readonly lease: bigint
}

export interface State {
  readonly revision: number
  readonly keys: ReadonlyMap<string, Pair>
  /** The granted TTL of each lease. */
  readonly leases: ReadonlyMap<bigint, bigint>
}

export const EMPTY: State = { revision: 1, keys: new Map(), leases: new Map() }

/** A request, and the state after it. */
export interface Write {
  readonly name: string
  readonly after: State
  /** The same request as operations of `etcdctl txn`, if it can be expressed that way. */
  readonly operations?: readonly (readonly string[])[]
  send(client: Client): Promise<unknown>
}

const describeValue = (value: Uint8Array): string =>
  `${Buffer.from(value).toString('latin1', 0, 12)}:${value.length}`

export function pairOf({ value, createRevision, modRevision, version, lease }: mvccpb.KeyValue): Pair {
  return { value: describeValue(value), created: createRevision, modified: modRevision, version, lease }
}

/** Reads the whole state of a member. */
export async function stateOf(client: Client): Promise<State> {
  const { header, kvs } = await client.kv.range(ALL_KEYS)
  const keys = new Map(kvs.map((kv) => [Buffer.from(kv.key).toString(), pairOf(kv)]))
  const leases = new Map<bigint, bigint>()
  for (const { ID } of (await client.lease.list()).leases) {
    leases.set(ID, (await client.lease.timeToLive({ ID })).grantedTTL)
  }
  return { revision: header!.revision, keys, leases }
}

/** The first key or lease in which two maps differ; undefined if they are equal. */
export function difference<Key>(
  found: ReadonlyMap<Key, unknown>,
  model: ReadonlyMap<Key, unknown>,
): string | undefined {
  const text = (value: unknown): string =>
    JSON.stringify(value ?? 'missing', (_, part: unknown) => (typeof part === 'bigint' ? String(part) : part))
  for (const key of new Set([...found.keys(), ...model.keys()])) {
    if (isDeepStrictEqual(found.get(key), model.get(key))) continue
    const [a, b] = [text(found.get(key)), text(model.get(key))]
    return `${String(key)} is ${a}, in the model ${b}`
  }
  return undefined
}

export function assertSameState(found: State, model: State, what: string): void {
  assert.equal(
    found.revision,
    model.revision,
    `${what}: revision ${found.revision}, in the model ${model.revision}`,
  )
  const fault = difference(found.keys, model.keys) ?? difference(found.leases, model.leases)
  assert.ok(fault === undefined, `${what}: ${fault}`)
}

/** Generates random writes. It reuses a few keys and values, so that different histories look alike. */
export class Writes {
  readonly #random: SeededRandom
  /** Every TTL that each id has had. */
  readonly ttls = new Map<bigint, bigint[]>()

  constructor(random: SeededRandom) {
    this.#random = random
  }

  small(state: State): Write {
    const random = this.#random
    const leases = [...state.leases.keys()]
    const lease = this.#someLease(state)
    const key = `k/${random.pick(['0', '1', '2', '0 1', '"2"', '3'])}`
    return random.weighted<() => Write>([
      [6, () => put(state, [key], random.pick(['v', 'v 1', "v'2"]), lease)],
      [1, () => put(state, [key, `t/${random.below(3)}`], 'txn', lease)],
      [2, () => remove(state, key)],
      [2, () => this.#grant(state)],
      [leases.length > 0 ? 2 : 0, () => revoke(state, random.pick(leases))],
    ])()
  }

  /** Writes `count` keys in one revision, or deletes them. */
  large(state: State, count = 200): Write {
    const first = state.keys.get('many/0')
    if (first === undefined || !state.keys.has(`many/${count - 1}`)) {
      const keys = Array.from({ length: count }, (_, i) => `many/${i}`)
      return put(state, keys, `v${this.#random.below(3)}`, this.#someLease(state))
    }
    return first.lease !== 0n && this.#random.chance(0.5)
      ? revoke(state, first.lease)
      : remove(state, 'many/')
  }

  /** Writes keys that fill many pages of the database. */
  rows(state: State): Write {
    const keys = Array.from({ length: 600 }, (_, i) => `rows/${i}`)
    return put(state, keys, 'row'.padEnd(this.#random.between(500, 900), '.'), 0n)
  }

  /** Deletes most keys, chosen at random. */
  thinOut(state: State): Write {
    const share = this.#random.pick([0.6, 0.7, 0.9])
    const names = new Set([...state.keys.keys()].filter(() => this.#random.chance(share)))
    const success = [...names].map((name) => ({
      request: { case: 'requestDeleteRange' as const, value: { key: Buffer.from(name) } },
    }))
    return {
      name: `delete ${names.size} keys`,
      after: without(state, (name) => names.has(name)),
      send: (client) => client.kv.txn({ success }),
    }
  }

  /** Makes the history much larger than the keys. */
  bulky(state: State): Write {
    return put(state, ['bulky'], String(state.revision).padEnd(60_000, '.'), 0n)
  }

  #someLease({ leases }: State): bigint {
    return leases.size > 0 && this.#random.chance(0.6) ? this.#random.pick([...leases.keys()]) : 0n
  }

  #grant(state: State): Write {
    const random = this.#random
    const ended = [...this.ttls.keys()].filter((id) => !state.leases.has(id))
    const ID = ended.length > 0 && random.chance(0.2) ? random.pick(ended) : BigInt(this.ttls.size + 1)
    // No lease expires during a test.
    const TTL = BigInt(random.between(10_000, 90_000))
    this.ttls.set(ID, [...(this.ttls.get(ID) ?? []), TTL])
    const after = { ...state, leases: new Map(state.leases).set(ID, TTL) }
    return { name: `grant ${ID} for ${TTL}`, after, send: (client) => client.lease.grant({ ID, TTL }) }
  }
}

function put(state: State, names: readonly string[], text: string, lease: bigint): Write {
  const revision = state.revision + 1
  const value = Buffer.from(text)
  const keys = new Map(state.keys)
  for (const name of names) {
    const { created = revision, version = 0 } = keys.get(name) ?? {}
    keys.set(name, { value: describeValue(value), created, modified: revision, version: version + 1, lease })
  }
  const success = names.map((name) => ({
    request: { case: 'requestPut' as const, value: { key: Buffer.from(name), value, lease } },
  }))
  return {
    name: `put ${names.length} from ${names[0]} with lease ${lease}`,
    after: { ...state, revision, keys },
    operations: names.map((name) => ['put', `--lease=${lease.toString(16)}`, name, text]),
    send: (client) => client.kv.txn({ success }),
  }
}

function without(state: State, isDeleted: (key: string, pair: Pair) => boolean): State {
  const keys = new Map([...state.keys].filter(([key, pair]) => !isDeleted(key, pair)))
  return { ...state, keys, revision: state.revision + (keys.size < state.keys.size ? 1 : 0) }
}

function remove(state: State, prefix: string): Write {
  const key = Buffer.from(prefix)
  return {
    name: `delete ${prefix}`,
    after: without(state, (name) => name.startsWith(prefix)),
    operations: [['del', prefix, '--prefix']],
    send: (client) => client.kv.deleteRange({ key, rangeEnd: prefixEnd(key) }),
  }
}

function revoke(state: State, ID: bigint): Write {
  const leases = new Map(state.leases)
  leases.delete(ID)
  return {
    name: `revoke ${ID}`,
    after: { ...without(state, (_, { lease }) => lease === ID), leases },
    send: (client) => client.lease.revoke({ ID }),
  }
}
