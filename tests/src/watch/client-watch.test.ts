// Watchers of our client, while the servers die. Every change arrives once and in order, as if nothing had
// happened.
import assert from 'node:assert/strict'
import { describe, test, type TestContext } from 'node:test'
import { Client, Etcd, prefix, type Watch, type Watcher } from '@etcd-ts/client'
import {
  ClusterProcess,
  ServerProcess,
  type ServerProgram,
  ourServer,
  realServer,
  eventually,
  skipWithout,
  tier,
} from '@etcd-ts/testkit'

const key = Buffer.from('k/')
const rangeEnd = Buffer.from('k0')
const FLAGS = ['--heartbeat-interval=50', '--election-timeout=500']

async function connect(t: TestContext, endpoints: readonly string[]): Promise<Client> {
  const client = await Client.connect({ endpoints })
  t.after(() => client.close())
  return client
}

/** Writes keys until it is stopped. A failed write is repeated, so it may exist twice. */
class Writer {
  #count = 0
  #stopped = false
  readonly #client: Client
  readonly #done: Promise<void>

  constructor(client: Client) {
    this.#client = client
    this.#done = this.#run()
  }

  /** Resolves once a write that starts after this call has been acknowledged. */
  async progress(): Promise<void> {
    const next = this.#count + 1
    await eventually('a write', 120_000, () => Promise.resolve(this.#count > next || undefined))
  }

  /** @returns the last key */
  async stop(): Promise<string> {
    this.#stopped = true
    await this.#done
    return this.#key
  }

  get #key(): string {
    return `k/${this.#count}`
  }

  async #run(): Promise<void> {
    while (!this.#stopped) {
      this.#count++
      while (!(await this.#put()));
    }
  }

  async #put(): Promise<boolean> {
    const put = this.#client.kv.put({ key: Buffer.from(this.#key) }, { timeoutMs: 1_000 })
    return put.then(
      () => true,
      () => false,
    )
  }
}

/** Key and revision of every change that a watcher delivers, up to the first change of `last`. */
async function changesUpTo(watcher: Watcher, last: string): Promise<string[]> {
  const changes: string[] = []
  for await (const { events } of watcher) {
    for (const { kv } of events) {
      const name = Buffer.from(kv!.key).toString()
      changes.push(`${name} at ${kv!.modRevision}`)
      if (name === last) return changes
    }
  }
  throw new Error(`the watcher ended before ${last}`)
}

/** The same for the watch of a program. */
async function toldUpTo(watch: Watch<string>, last: string): Promise<string[]> {
  const changes: string[] = []
  for await (const { revision, events, gap } of watch) {
    assert.equal(gap, false)
    changes.push(...events.map((event) => `${event.key} at ${revision}`))
    if (events.some((event) => event.key === last)) return changes
  }
  throw new Error(`the watch ended before ${last}`)
}

function describeWatchers(program: ServerProgram | undefined, title: string): void {
  const skip = skipWithout(program, 'etcd')
  const options = { skip, concurrency: true, ...tier('long', title === 'real etcd') }
  void describe(`watchers of our client on ${title}`, options, () => {
    const server = { ...(program !== undefined && { program }), flags: FLAGS }

    void test('survive the death of each member of three, restarts and new leaders', async (t) => {
      const cluster = await ClusterProcess.start(t, server)
      const client = await connect(t, cluster.endpoints)
      const watched = [{}, { requireLeader: true }, { ownStream: true }].map((options) => {
        return client.watch({ key, rangeEnd, startRevision: 1n }, options)
      })
      const watch = new Etcd(client).watch(prefix('k/'), { from: 1 })
      await Promise.all([...watched.map(({ created }) => created), watch.ready])
      const writer = new Writer(await connect(t, cluster.endpoints))
      for (const member of cluster.members) {
        await member.kill()
        await writer.progress()
        await member.start()
      }
      for (const member of cluster.members) {
        await cluster.moveLeader(member)
        await member.stop()
        await member.start()
      }
      const last = await writer.stop()
      const told = await Promise.all(watched.map((watcher) => changesUpTo(watcher, last)))
      const truth = await changesUpTo(client.watch({ key, rangeEnd, startRevision: 1n }), last)
      for (const each of [...told, await toldUpTo(watch, last)]) assert.deepEqual(each, truth)
    })

    void test('lose nothing while their reader pauses', async (t) => {
      const alone = await ServerProcess.start(t, server)
      const client = await connect(t, [alone.endpoint])
      const watcher = client.watch({ key, rangeEnd })
      const quick = client.watch({ key, rangeEnd }, { ownStream: true })
      await Promise.all([watcher.created, quick.created])
      // More than fits into the client's window and buffer.
      const value = Buffer.alloc(64 * 1024)
      const count = 200
      for (let i = 1; i <= count; i++) await client.kv.put({ key: Buffer.from(`k/${i}`), value })
      const truth = await changesUpTo(quick, `k/${count}`)
      assert.equal(truth.length, count)
      assert.deepEqual(await changesUpTo(watcher, `k/${count}`), truth)
    })
  })
}

describeWatchers(realServer(), 'real etcd')
describeWatchers(ourServer(), 'etcd-ts')
