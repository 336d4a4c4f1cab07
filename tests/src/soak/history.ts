import { createHash } from 'node:crypto'
import type { mvccpb } from '@etcd-ts/api'
import { HistoryError } from '@etcd-ts/testkit'

/** A change to a key. The version of a deletion is 0. */
interface Change {
  readonly key: string
  readonly revision: number
  readonly version: number
  /** Of the value and the lease. */
  readonly digest: string
}

/** When a request took effect. */
interface Timed {
  /** `History.floor` before the request was sent. */
  readonly floor: number
  /** The revision in the response's header. */
  readonly revision: number
}

export interface Write extends Timed {
  readonly key: string
  /** Undefined for a deletion. */
  readonly value: Uint8Array | undefined
  readonly lease?: bigint
  /** The mod revision that the write was conditional on. */
  readonly ifRevision?: number
}

type Found = Timed & { readonly kvs: readonly mvccpb.KeyValue[] }

/** About eight minutes of the load. */
const WINDOW_REVISIONS = 50_000

/**
 * Checks responses against the history of the store, in bounded memory.
 *
 * One watcher supplies every revision. A response names its revision, so it can be checked as soon as the history has
 * got that far, and no search is needed. Besides the current keys, only a window of revisions is kept. The testkit's
 * checkers need the whole history, which hours of load would not fit into memory.
 *
 * Every method throws a HistoryError for a violation. One that is found later is thrown by `append`.
 */
export class History {
  /** The newest revision that was appended. An empty store is at 1. */
  revision = 1
  /** The newest revision that any client has seen. A request that is sent now must not see an older one. */
  floor = 1
  readonly #window: number
  readonly #byRevision = new Map<number, Change[]>()
  /** The changes in the window, oldest first, after the last put before it. */
  readonly #byKey = new Map<string, Change[]>()
  readonly #pending = new Map<number, (() => void)[]>()
  readonly #checked = { writes: 0, reads: 0, events: 0 }

  constructor(windowRevisions = WINDOW_REVISIONS) {
    this.#window = windowRevisions
  }

  /** How many changes are in memory. */
  get size(): number {
    return [...this.#byKey.values()].reduce((sum, changes) => sum + changes.length, 0)
  }

  /** The mod revision of a key as far as it is known, or 0 if it does not exist. */
  revisionOf(key: string): number {
    return this.#stateOf(key, this.revision)?.revision ?? 0
  }

  /** Takes the events of one response of the watcher of all keys. */
  append(events: readonly mvccpb.Event[]): void {
    const changes = events.map(({ kv }) => changeOf(kv!))
    let sameRevision: Change[] = []
    for (const [i, change] of changes.entries()) {
      const { key, revision, version } = change
      if (revision !== this.revision + 1) {
        throw new HistoryError(`the watcher got revision ${revision} after ${this.revision}`)
      }
      const before = this.#stateOf(key, revision)?.version ?? 0
      if (version === 0 ? before === 0 : version !== before + 1) {
        throw new HistoryError(`the watcher got ${textOf(change)} after version ${before}`)
      }
      push(this.#byKey, key, change)
      sameRevision.push(change)
      if (changes[i + 1]?.revision === revision) continue
      this.#advance(sameRevision)
      sameRevision = []
    }
  }

  /** An acknowledged write is in the history, after everything that was seen before it was sent. */
  wrote({ key, value, lease = 0n, ifRevision, floor, revision }: Write): void {
    if (revision <= floor) {
      throw new HistoryError(`a write of ${key} got revision ${revision} after ${floor} was seen`)
    }
    const digest = value === undefined ? DELETED : digestOf(value, lease)
    this.#at(revision, () => {
      if (!this.#byRevision.get(revision)!.some((change) => change.key === key && change.digest === digest)) {
        throw new HistoryError(`the acknowledged write of ${key} at revision ${revision} is lost`)
      }
      const before = this.#stateOf(key, revision - 1)?.revision ?? 0
      if (ifRevision !== undefined && ifRevision !== before) {
        throw new HistoryError(
          `a write of ${key} required mod revision ${ifRevision}, and replaced ${before}`,
        )
      }
      this.#checked.writes++
    })
  }

  /** A linearizable read of one key is not stale, and has the state at its revision. */
  read({ key, ...found }: Found & { readonly key: string }): void {
    this.#checkRead(key, found, () => [key])
  }

  /** The same for all keys with a prefix. */
  listed({ prefix, ...found }: Found & { readonly prefix: string }): void {
    this.#checkRead(prefix, found, () =>
      [...this.#byKey.keys()].filter((key) => key.startsWith(prefix)).sort(),
    )
  }

  /**
   * A watcher of a prefix has got exactly the changes since its previous response, in order.
   * @param after the revision up to which it had them
   * @returns the revision up to which it has them now
   */
  watched(prefix: string, after: number, events: readonly mvccpb.Event[]): number {
    const got = events.map(({ kv }) => changeOf(kv!))
    const revision = Math.max(after, ...got.map((change) => change.revision))
    this.#at(revision, () => {
      this.#requireInWindow(after)
      const expected: Change[] = []
      for (let next = after + 1; next <= revision; next++) {
        expected.push(...this.#byRevision.get(next)!.filter(({ key }) => key.startsWith(prefix)))
      }
      compare(`after revision ${after}, a watcher of ${prefix}`, got, expected)
      this.#checked.events += got.length
    })
    return revision
  }

  /** Resolves when all checks up to a revision have run. */
  reached(revision: number): Promise<void> {
    return revision <= this.revision
      ? Promise.resolve()
      : new Promise((resolve) => push(this.#pending, revision, resolve))
  }

  summary(): string {
    const { writes, reads, events } = this.#checked
    return `${this.revision} revisions; checked ${writes} writes, ${reads} reads and ${events} watch events`
  }

  #checkRead(what: string, { floor, revision, kvs }: Found, keys: () => string[]): void {
    if (revision < floor) {
      throw new HistoryError(`a read of ${what} is stale: revision ${revision} after ${floor} was seen`)
    }
    const got = kvs.map(changeOf)
    this.#at(revision, () => {
      const expected = keys().flatMap((key) => this.#stateOf(key, revision) ?? [])
      compare(`at revision ${revision}, a read of ${what}`, got, expected)
      this.#checked.reads++
    })
  }

  /** Runs a check once the history includes a revision that a client has seen. */
  #at(revision: number, check: () => void): void {
    this.floor = Math.max(this.floor, revision)
    if (revision > this.revision + this.#window) {
      throw new HistoryError(`the watcher of all keys is stuck at revision ${this.revision}`)
    }
    this.#requireInWindow(revision)
    if (revision <= this.revision) check()
    else push(this.#pending, revision, check)
  }

  #requireInWindow(revision: number): void {
    if (revision <= this.revision - this.#window) {
      throw new HistoryError(`a client is still at revision ${revision}, and the store at ${this.revision}`)
    }
  }

  #advance(changes: Change[]): void {
    this.#byRevision.set(++this.revision, changes)
    this.floor = Math.max(this.floor, this.revision)
    for (const check of this.#pending.get(this.revision) ?? []) check()
    this.#pending.delete(this.revision)
    this.#forget(this.revision - this.#window)
  }

  /** Compacts as the store does: a put stays until the key changes again. */
  #forget(revision: number): void {
    for (const { key, version } of this.#byRevision.get(revision) ?? []) {
      const oldestKept = version === 0 ? revision + 1 : revision
      const kept = this.#byKey.get(key)!.filter((change) => change.revision >= oldestKept)
      if (kept.length === 0) this.#byKey.delete(key)
      else this.#byKey.set(key, kept)
    }
    this.#byRevision.delete(revision)
  }

  #stateOf(key: string, revision: number): Change | undefined {
    const change = this.#byKey.get(key)?.findLast((each) => each.revision <= revision)
    return change?.version === 0 ? undefined : change
  }
}

const DELETED = 'deleted'

function digestOf(value: Uint8Array, lease: bigint): string {
  return createHash('sha256').update(value).update(`${lease}`).digest().toString('hex', 0, 8)
}

function changeOf({ key, modRevision, version, value, lease }: mvccpb.KeyValue): Change {
  const digest = version === 0 ? DELETED : digestOf(value, lease)
  return { key: Buffer.from(key).toString(), revision: modRevision, version, digest }
}

function textOf(change: Change | undefined): string {
  if (change === undefined) return 'nothing'
  return `${change.key} (revision ${change.revision}, version ${change.version}, ${change.digest})`
}

function compare(who: string, got: readonly Change[], expected: readonly Change[]): void {
  for (let i = 0; i < Math.max(got.length, expected.length); i++) {
    const [actual, wanted] = [textOf(got[i]), textOf(expected[i])]
    if (actual !== wanted) throw new HistoryError(`${who} got ${actual} instead of ${wanted}`)
  }
}

function push<Key, Value>(lists: Map<Key, Value[]>, key: Key, value: Value): void {
  const list = lists.get(key)
  if (list === undefined) lists.set(key, [value])
  else list.push(value)
}
