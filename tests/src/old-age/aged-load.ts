import assert from 'node:assert/strict'
import { type Etcd, EtcdError, everything } from '@etcd-ts/client'
import { type RecordedWatch, type Scope, WatchRecorder, eventually, freeAfter } from '@etcd-ts/testkit'
import { SOON_MS } from '../common/cluster-faults.ts'
import { times, within } from '../soak/run.ts'

/** Every write changes this key, so that its version keeps up with the revision. */
export const KEY = 'old'
export const WRITE_INTERVAL_MS = 25

/** Writes at a steady rate through our clients, and records what watchers receive. */
export class AgedLoad {
  /** The value of each acknowledged write, by revision. */
  readonly acknowledged = new Map<number, string>()
  sent = 0
  /** That of the newest acknowledged write. */
  #revision: number
  readonly #scope: Scope
  readonly #first: number
  readonly #writers: readonly Etcd[]
  readonly #watches: RecordedWatch[]
  readonly #clientEvents: { revision: number; key: string; version: number }[] = []

  /**
   * @param first the revision and version of `KEY`
   * @param clients `watched`: the endpoints for one watcher each, beginning with etcd's
   */
  constructor(scope: Scope, first: number, clients: { writers: Etcd[]; watcher: Etcd; watched: string[] }) {
    this.#scope = scope
    this.#first = this.#revision = first
    this.#writers = clients.writers
    this.#watches = clients.watched.map((endpoint) => this.#watch(endpoint, first + 1))
    void this.#follow(clients.watcher)
    const timer = setInterval(() => void this.#write(), WRITE_INTERVAL_MS)
    freeAfter(scope, () => clearInterval(timer))
  }

  /** Writes as fast as possible. All members must be up: a write may be lost in an election, but not with its connection. */
  async rushTo(revision: number): Promise<void> {
    const rush = async (): Promise<void> => {
      while (this.#revision < revision) {
        const error = await this.#write()
        if (error) assert.match(error.message, /^etcdserver: |proposal dropped|no response from|cut off/)
      }
    }
    await within(`a write at ${revision}`, times(32, rush))
  }

  /** Waits until further writes have been acknowledged, and have reached all watchers but that of the endpoint `except`. */
  async progress(except?: string): Promise<number> {
    const revision = this.#revision + 5
    const reach = (what: string, latest: () => number) =>
      eventually(`revision ${revision} in ${what}`, SOON_MS, () => latest() >= revision)
    await reach('a write', () => this.#revision)
    await reach("our client's watch", () => this.#clientEvents.at(-1)?.revision ?? 0)
    for (const watch of this.#watches)
      if (watch.name !== except) await reach(`a watch at ${watch.name}`, () => watch.nextRevision - 1)
    return revision
  }

  /** Starts another watcher at each endpoint, which has to read the history. */
  replay(from: number): void {
    for (const endpoint of new Set(this.#watches.map(({ name }) => name)))
      this.#watches.push(this.#watch(endpoint, from))
  }

  /**
   * Asserts that etcd's events have no gap and include every acknowledged write, and that all other watchers got the same.
   * @returns their number
   */
  async checkEvents(): Promise<number> {
    const last = await this.progress()
    const since = (from: number, { events }: RecordedWatch) =>
      events.filter(({ kv }) => kv.modRevision >= from && kv.modRevision <= last)
    const reference = this.#watches[0]!
    for (const watch of this.#watches)
      assertSame(watch.name, since(0, watch), since(watch.ask.startRevision!, reference))
    const pairs = since(0, reference).map(({ kv }) => kv)
    const expected = pairs.map(({ modRevision, key, version }) => ({ revision: modRevision, key, version }))
    assertSame('our client', this.#clientEvents.slice(0, pairs.length), expected)
    const writes = pairs.filter(({ key }) => key === KEY)
    for (const [i, { version }] of writes.entries()) assert.equal(version, this.#first + 1 + i)
    const values = new Map(writes.map(({ modRevision, value }) => [modRevision, value]))
    for (const [revision, value] of this.acknowledged)
      if (revision <= last) assert.equal(values.get(revision), value, `the write at ${revision}`)
    return pairs.length
  }

  async #write(): Promise<EtcdError | undefined> {
    const n = this.sent++
    const [key, value, floor] = [`young ${n % 100}`, `${n}`, this.#first - 1]
    try {
      const { succeeded, revision } = await this.#writers[n % this.#writers.length]!.txn({
        if: [{ key: KEY, above: { revision: floor, version: floor } }],
        do: [{ put: KEY, value }, n % 3 === 0 ? { delete: key } : { put: key, value }],
      })
      assert.ok(succeeded, `the comparison failed at revision ${revision}`)
      this.acknowledged.set(revision, value)
      this.#revision = Math.max(this.#revision, revision)
      return undefined
    } catch (error) {
      if (error instanceof EtcdError) return error
      throw error
    }
  }

  #watch(endpoint: string, startRevision: number): RecordedWatch {
    const recorder = new WatchRecorder(this.#scope, { endpoints: () => [endpoint] })
    return recorder.watch(endpoint, { key: '\0', rangeEnd: '\0', startRevision, prevKv: true })
  }

  async #follow(client: Etcd): Promise<void> {
    for await (const { revision, events } of client.watch(everything, { from: this.#first + 1 }))
      for (const { key, version } of events) this.#clientEvents.push({ revision, key, version })
  }
}

/** Reports only the first difference, because a diff of all events would be unreadable. */
function assertSame(watcher: string, actual: readonly object[], expected: readonly object[]): void {
  for (let i = 0; i < Math.max(actual.length, expected.length); i++)
    assert.deepEqual({ [watcher]: actual[i] }, { [watcher]: expected[i] })
}
