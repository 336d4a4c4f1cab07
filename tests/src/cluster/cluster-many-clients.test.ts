// @tier long
// Hundreds of clients fail over when their member dies. Members release the memory and file descriptors that clients
// used.
import assert from 'node:assert/strict'
import { readFileSync, readdirSync } from 'node:fs'
import { test } from 'node:test'
import { etcdserverpb } from '@etcd-ts/api'
import {
  type ClusterMember,
  GrpcError,
  LeaseClient,
  type Scope,
  count,
  eventually,
  freeAfter,
  toBytes,
} from '@etcd-ts/testkit'
import { SOON_MS, startPatientCluster } from '../common/cluster-faults.ts'
import { arbitraryMoment } from '../common/moments.ts'

const clients = count({ ci: 200, local: 40 })
const phaseMs = count({ ci: 1000, local: 500 })
const KILLS = 2
/** A busy machine may stall a leader for a second. Its exit is detected immediately, regardless of this timeout. */
const ELECTION_MS = 5000
const TTL = 30
const PUT_PERIOD_MS = 2_000
const PAUSE_AFTER_FAILURE_MS = 30
const CALL_TIMEOUT_MS = 10_000
const RSS_BYTES_MAX = 2 ** 30
/** Allowance for files that a member opens for unrelated reasons. */
const FILES_MORE = 10

/** A connection with a lease, a watch and occasional puts, which fails over to another member. */
class BusyClient {
  readonly #key: string
  readonly #endpoints: () => readonly string[]
  readonly #acknowledged: number[] = []
  readonly #seen: number[] = []
  #leaseId = 0n
  #turn: number
  #current: { readonly client: LeaseClient; readonly endpoint: string } | undefined
  #stopped = false
  #stop: () => void = () => {}
  readonly #stopping = new Promise<void>((resolve) => (this.#stop = resolve))
  readonly #running: Promise<void>

  /** Starts the client, which stops when `scope` ends at the latest. */
  constructor(scope: Scope, number: number, endpoints: () => readonly string[]) {
    this.#key = `client/${number}`
    this.#turn = number
    this.#endpoints = endpoints
    this.#running = this.#run()
    freeAfter(scope, () => this.stop())
  }

  /** The member that serves it; undefined until everything works. */
  get endpoint(): string | undefined {
    return this.#current?.endpoint
  }

  /** @throws when the watch did not deliver everything that the client has put, once and in order */
  async stop(): Promise<void> {
    this.#stopped = true
    this.#stop()
    this.#current?.client.close()
    await this.#running
    const sorted = [...new Set(this.#seen)].sort((a, b) => a - b)
    assert.deepEqual(this.#seen, sorted, `${this.#key}: revisions in order and once`)
    const missing = this.#acknowledged.filter((revision) => !sorted.includes(revision))
    assert.ok(
      missing.every((revision) => revision > (sorted.at(-1) ?? 0)),
      `${this.#key}: ${missing.join()} are missing`,
    )
  }

  async #run(): Promise<void> {
    while (!this.#stopped) {
      const endpoints = this.#endpoints()
      const endpoint = endpoints[this.#turn++ % endpoints.length] ?? ''
      const client = new LeaseClient(endpoint)
      try {
        await this.#serveBy(client, endpoint)
      } catch (error) {
        if (!(error instanceof GrpcError)) throw error
      }
      this.#current = undefined
      client.close()
      await this.#rest(PAUSE_AFTER_FAILURE_MS)
    }
  }

  /** Returns, or throws a GrpcError, when the member stops serving this client. */
  async #serveBy(client: LeaseClient, endpoint: string): Promise<void> {
    const options = { timeoutMs: CALL_TIMEOUT_MS }
    if (this.#leaseId === 0n) this.#leaseId = (await client.grant({ ttl: TTL }, options)).leaseId
    let isOver = false
    const watch = client.grpc.open(etcdserverpb.WatchService.Watch, ({ events, created, canceled }) => {
      assert.ok(!canceled)
      if (created) this.#current = { client, endpoint }
      for (const { kv } of events) this.#seen.push(kv?.modRevision ?? 0)
    })
    void watch.ended.then(() => (isOver = true))
    const startRevision = BigInt((this.#seen.at(-1) ?? 0) + 1)
    watch.send({ requestUnion: { case: 'createRequest', value: { key: toBytes(this.#key), startRevision } } })
    try {
      while (!this.#stopped && !isOver) {
        const ttl = await client.renew(this.#leaseId, CALL_TIMEOUT_MS)
        if (ttl === undefined) return
        assert.equal(ttl, TTL, 'the lease is kept')
        const put = { key: toBytes(this.#key), lease: this.#leaseId }
        const { header } = await client.grpc.call(etcdserverpb.KVService.Put, put, options)
        this.#acknowledged.push(header?.revision ?? 0)
        await this.#rest(PUT_PERIOD_MS)
      }
    } finally {
      watch.cancel()
    }
  }

  #rest(ms: number): Promise<void> {
    return Promise.race([arbitraryMoment(ms), this.#stopping])
  }
}

/** The memory and the number of open files of a member's process. */
function takenBy({ server }: ClusterMember): { rssBytes: number; files: number } {
  const status = readFileSync(`/proc/${server.pid}/status`, 'utf8')
  const [, rssKiB] = /^VmRSS:\s+(\d+) kB/m.exec(status) ?? []
  return { rssBytes: Number(rssKiB) * 1024, files: readdirSync(`/proc/${server.pid}/fd`).length }
}

void test(
  `${clients} clients with a lease, a watch and puts, while the leader is killed twice`,
  { skip: process.platform === 'linux' ? false : 'memory and open files are read from /proc' },
  async (t) => {
    const cluster = await startPatientCluster(t, ELECTION_MS)
    const before = new Map(cluster.members.map((member) => [member, takenBy(member)]))
    const { raftTerm } = await (await cluster.leader()).status()
    const all = Array.from({ length: clients }, (_, i) => {
      return new BusyClient(t, i, () =>
        cluster.members.filter(({ isUp }) => isUp).map(({ endpoint }) => endpoint),
      )
    })
    const served = async (by: readonly ClusterMember[]): Promise<number> => {
      const startMs = performance.now()
      const endpoints = by.map(({ endpoint }) => endpoint)
      await eventually('all clients to be served', SOON_MS, () => {
        const left = all.filter(({ endpoint }) => endpoint === undefined || !endpoints.includes(endpoint))
        return Promise.resolve(left.length === 0 ? true : undefined)
      })
      return performance.now() - startMs
    }

    const waits = [await served(cluster.members)]
    await arbitraryMoment(phaseMs)
    assert.equal(
      (await (await cluster.leader()).status()).raftTerm,
      raftTerm,
      'the leader keeps its place under this load',
    )
    for (let kill = 0; kill < KILLS; kill++) {
      const leader = await cluster.leader()
      await leader.kill()
      waits.push(await served(cluster.members.filter((member) => member !== leader)))
      await leader.start()
      await arbitraryMoment(phaseMs)
    }
    for (const member of cluster.members) {
      const { rssBytes } = takenBy(member)
      assert.ok(rssBytes < RSS_BYTES_MAX, `${member.name} takes ${rssBytes} bytes`)
    }
    const most = Math.max(...cluster.members.map((member) => takenBy(member).rssBytes))
    await Promise.all(all.map((client) => client.stop()))
    for (const [member, { files }] of before) {
      await eventually(`${member.name} to close its files`, SOON_MS, () => {
        return Promise.resolve(takenBy(member).files <= files + FILES_MORE ? true : undefined)
      })
    }
    await cluster.assertEqualHashes()
    t.diagnostic(
      `all were served after ${waits.map((ms) => ms.toFixed(0)).join(', ')} ms; ` +
        `a member took ${(most / 2 ** 20).toFixed(0)} MiB`,
    )
  },
)
