/** Seeded rules for `--quota-prefix-bytes`, and a recount of their usage that shares no code with the key index. */
import { isDeepStrictEqual } from 'node:util'
import { mvccpb } from '@etcd-ts/api'
import { rowBytes } from '@etcd-ts/backend'
import { latin1 } from '@etcd-ts/platform'
import { HistoryError, type PutCall, type SeededRandom, type ServiceCall, show } from '@etcd-ts/testkit'
import type { Node } from './sim-node.ts'

/** They overlap in each possible way. None matches the keys of the writes that a simulation requires to succeed. */
const PATTERNS = ['a', 'ab', 'b', '*/', 'c/', 'c/1', 't/0/', 't/1/a']
const TENANTS = ['t/0/', 't/1/', 't/2/', 't/3/']
/** With `PATTERNS` and `TENANTS`, these lead to every account. */
const OTHER_DIRECTORIES = ['ab/', 'd/', 'e/']
/** A few writes reach the first, and hardly any seed reaches the last. */
const LIMITS_BYTES = [400, 1500, 20_000]
const NEW_KEYS_SHARE = 0.8
/** A row's size without its key and value is below this. The difference is less than three times the smallest write. */
const ROW_OVERHEAD_BYTES_MAX = 64
const TOMBSTONE_KEY_BYTES = 18

export class PrefixCheck {
  readonly #random: SeededRandom
  /** By pattern. */
  readonly #limits: ReadonlyMap<string, number>
  /** The state in which each member was last recounted. */
  readonly #recounted = new Map<Node, string>()
  #writes = 0

  constructor(random: SeededRandom) {
    this.#random = random
    const patterns = ['t/*/', ...PATTERNS.filter(() => random.chance(0.6))]
    this.#limits = new Map(patterns.map((pattern) => [pattern, random.pick(LIMITS_BYTES)]))
  }

  get flags(): string[] {
    return [`--quota-prefix-bytes=${[...this.#limits].map((rule) => rule.join('=')).join()}`]
  }

  /** A write to one of a few directories, which therefore fill up, empty and return. */
  nextCall(): ServiceCall {
    const random = this.#random
    const tenant = random.pick(TENANTS)
    if (random.chance(0.2)) return { kind: 'deleteRange', key: tenant, rangeEnd: `${tenant}z` }
    const value = `${this.#writes++}`.padEnd(random.below(200))
    return { kind: 'put', key: tenant + random.pick(['a', 'b', 'c']), value }
  }

  /** A txn that needs all the room of every empty prefix, so that any bytes still held for other writes reject it. It writes nothing. */
  probe({ name: member }: Node): ServiceCall {
    const puts = new Map<string, PutCall>()
    for (const prefix of [...PATTERNS, ...TENANTS, ...OTHER_DIRECTORIES]) {
      const key = prefix + member
      const account = this.#accountOf(key)
      if (account === undefined) continue
      const length = NEW_KEYS_SHARE * account.limitBytes - key.length - ROW_OVERHEAD_BYTES_MAX
      puts.set(account.name, { kind: 'put', key, value: '.'.repeat(length) })
    }
    return { kind: 'txn', compare: [], success: [], failure: [...puts.values()] }
  }

  /**
   * Compares a member's sums with the rows in its backend, unless they are changing or have already been compared.
   * @returns whether it has compared them
   * @throws HistoryError
   */
  recount(node: Node): boolean {
    const { store, backend, loop } = node.parts
    if (loop.isApplying || loop.isInstalling || store.isCompacting || node.host.backend.isCorrupt)
      return false
    // The tombstones of a large delete become readable only when the backend commits them.
    if (backend.pendingBytes() > 0) return false
    const state = [node.starts, node.snapshotSteps, store.revision, store.compactedRevision].join()
    if (this.#recounted.get(node) === state) return false
    this.#recounted.set(node, state)

    const expected: Record<string, number> = {}
    const seen = new Set<string>()
    for (const [revision, row] of backend.range('key')) {
      const key = latin1(mvccpb.KeyValue.decode(row).key)
      // A compaction keeps the tombstones at its own revision for watchers. They must not keep a prefix full.
      if (revision.length === TOMBSTONE_KEY_BYTES && !seen.has(key)) continue
      seen.add(key)
      const name = this.#accountOf(key)?.name
      if (name !== undefined) expected[name] = (expected[name] ?? 0) + rowBytes(revision.length, row.length)
    }
    const used = store.prefixAccounts().filter(({ bytes }) => bytes !== 0)
    const found = Object.fromEntries(used.map(({ name, bytes }) => [name, bytes]))
    if (isDeepStrictEqual(found, expected)) return true
    throw new HistoryError(
      `the prefixes of ${node.name} use ${show(found)}, but its rows add up to ${show(expected)}`,
    )
  }

  /** Tries each prefix of the key, from the longest. */
  #accountOf(key: string): { name: string; limitBytes: number } | undefined {
    for (let length = key.length; length >= 0; length--) {
      const prefix = key.slice(0, length)
      const directory = key.slice(0, key.indexOf('/', length) + 1)
      const ofDirectory = directory === '' ? undefined : this.#limits.get(`${prefix}*/`)
      if (ofDirectory !== undefined) return { name: directory, limitBytes: ofDirectory }
      const limitBytes = this.#limits.get(prefix)
      if (limitBytes !== undefined) return { name: prefix, limitBytes }
    }
    return undefined
  }
}
