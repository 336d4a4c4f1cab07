/** Shared helpers for tests that record and check leases on a cluster. */
import { etcdserverpb } from '@etcd-ts/api'
import {
  type CallOptions,
  type ClusterProcess,
  GrpcError,
  type LeaseCall,
  LeaseClient,
  LeaseKeeper,
  type LeaseReport,
  type RecordedWatch,
  type Scope,
  SeededRandom,
  WatchRecorder,
  checkLeases,
  eventually,
  freeAfter,
  seenRevisions,
  toBytes,
} from '@etcd-ts/testkit'
import assert from 'node:assert/strict'
import { SOON_MS } from '../common/cluster-faults.ts'

export interface GrantedLease {
  readonly leaseId: bigint
  readonly ttl: number
  readonly keys: readonly string[]
}

/** How late a lease may expire on a busy machine. The simulations check the exact time. */
export const LATE_MS_MAX = 15_000
const CALLS_AT_A_TIME = 100
const NOT_FOUND = 5

/**
 * Grants, renews and revokes leases through all members of a cluster, records every call, and watches the keys that are
 * attached to the leases.
 */
export class LeaseRun {
  readonly cluster: ClusterProcess
  readonly calls: LeaseCall[] = []
  /** One client for each member, in the same order. */
  readonly clients: readonly LeaseClient[]
  readonly keeper: LeaseKeeper
  readonly random: SeededRandom
  readonly #recorders: WatchRecorder[] = []
  #granted = 0

  private constructor(scope: Scope, cluster: ClusterProcess, seed: number) {
    this.cluster = cluster
    this.random = new SeededRandom(seed)
    this.clients = cluster.members.map(({ endpoint }) => new LeaseClient(endpoint, this.calls))
    freeAfter(scope, () => {
      for (const client of this.clients) client.close()
    })
    this.keeper = LeaseKeeper.start(scope, { clients: this.clients })
  }

  /** Starts watching every member's store. */
  static async start(scope: Scope, cluster: ClusterProcess, seed = 1): Promise<LeaseRun> {
    const run = new LeaseRun(scope, cluster, seed)
    for (const { name, endpoint } of cluster.members) {
      const recorder = new WatchRecorder(scope, { endpoints: () => [endpoint] })
      run.#recorders.push(recorder)
      await recorder.watching(name, { key: '\0', rangeEnd: '\0', startRevision: 1 })
    }
    return run
  }

  /**
   * Grants leases and attaches keys to them, through random members. Requests without a response are retried.
   * @param granted called right after each grant, before the lease's keys exist
   */
  async grant(
    count: number,
    options: { readonly ttl: () => number; readonly keys: number; readonly among?: readonly LeaseClient[] },
    granted: (lease: GrantedLease) => void = () => {},
  ): Promise<GrantedLease[]> {
    const leases: GrantedLease[] = []
    await eachAtATime(count, async () => {
      const clients = options.among ?? this.clients
      const ttl = options.ttl()
      // The order differs from the one in which they will be deleted.
      const number = this.#granted++
      const keys = Array.from({ length: options.keys }, (_, i) => `lease/${number}/${options.keys - i}`)
      const granting = eventually('a lease', SOON_MS, () => this.random.pick(clients).grant({ ttl }))
      const lease = { ...(await granting), keys }
      granted(lease)
      for (const key of keys) await this.put(key, lease.leaseId, clients)
      leases.push(lease)
    })
    return leases
  }

  /** Puts a key with a lease, through a random member. Does nothing if the lease has expired. */
  async put(key: string, lease: bigint, clients: readonly LeaseClient[] = this.clients): Promise<void> {
    await eventually(`${key} to be put`, SOON_MS, async () => {
      try {
        await this.random.pick(clients).grpc.call(etcdserverpb.KVService.Put, { key: toBytes(key), lease })
      } catch (error) {
        if (!(error instanceof GrpcError && error.code === NOT_FOUND)) throw error
      }
      return true
    })
  }

  /** Waits until each lease has been renewed or lost. */
  async renewed(leases: readonly GrantedLease[]): Promise<void> {
    await eventually('renewals', SOON_MS, () => {
      const settled = new Set(this.keeper.lost)
      for (const { kind, leaseId, ttl } of this.calls) if (kind === 'renew' && ttl) settled.add(leaseId)
      return Promise.resolve(leases.every(({ leaseId }) => settled.has(leaseId)) ? true : undefined)
    })
  }

  /**
   * Asserts that the keeper still has most of its leases. On a busy machine a renewal may come too late; `check`
   * verifies that no lease expired early.
   */
  assertKept(leases: readonly GrantedLease[]): void {
    const { lost } = this.keeper
    assert.ok(lost.length * 4 < leases.length, `${lost.length} leases of ${leases.length} are lost`)
  }

  /** Revokes a lease through the first member that responds. */
  async revoke(leaseId: bigint, options?: CallOptions): Promise<void> {
    await eventually('a revoke', SOON_MS, async () => {
      const wasThere = await this.random.pick(this.clients).revoke(leaseId, options)
      return wasThere === undefined ? undefined : true
    })
  }

  /** Waits until all keys of the leases have been deleted. */
  async gone(leases: readonly GrantedLease[], timeoutMs: number): Promise<void> {
    const keys = leases.flatMap((lease) => lease.keys)
    const [watch] = this.#watches()
    await eventually(`the end of ${leases.length} leases`, timeoutMs, () => {
      const left = new Set<string>()
      for (const { kind, kv } of watch?.events ?? []) {
        if (kind === 'put') left.add(kv.key)
        else left.delete(kv.key)
      }
      return Promise.resolve(keys.some((key) => left.has(key)) ? undefined : true)
    })
  }

  /**
   * Checks the recorded history. All members must be up, and all clients stopped. The members must have reported the
   * same events, and hold the same keys and leases.
   */
  async check(
    options: { readonly leaderChangesMs?: readonly number[]; readonly lateMsMax?: number } = {},
  ): Promise<LeaseReport> {
    await this.keeper.stop()
    const { revision } = await this.cluster.assertEqualHashes()
    for (const recorder of this.#recorders) {
      await recorder.until('all to be watched', () => {
        return recorder.watches.every(({ nextRevision }) => nextRevision > revision)
      })
    }
    const report = checkLeases(this.calls, {
      seen: new Map(this.#watches().map(({ name, answers }) => [name, seenRevisions(answers)])),
      endMs: performance.now(),
      lateMsMax: LATE_MS_MAX,
      ...options,
    })
    const lists = await this.leaseLists()
    for (const list of lists) assert.deepEqual(list, lists[0])
    return report
  }

  /** One set for each member. */
  #watches(): RecordedWatch[] {
    return this.#recorders.flatMap((recorder) => recorder.watches)
  }

  /** The leases that each member holds, once all have applied the same log. */
  async leaseLists(): Promise<bigint[][]> {
    await this.cluster.settled()
    return Promise.all(this.clients.map((client) => client.leases()))
  }
}

/** Runs `count` tasks, several at a time. */
export async function eachAtATime(count: number, task: (index: number) => Promise<void>): Promise<void> {
  let next = 0
  const work = async (): Promise<void> => {
    for (let i = next++; i < count; i = next++) await task(i)
  }
  await Promise.all(Array.from({ length: Math.min(count, CALLS_AT_A_TIME) }, work))
}

/** The report as text for a test's output. */
export function describeReport({ expired, revoked, alive, lateMsLeast, lateMsMost }: LeaseReport): string {
  const late =
    expired === 0 ? '' : ` (${lateMsLeast.toFixed(0)} to ${lateMsMost.toFixed(0)} ms after their time)`
  return `${expired} leases expired${late}, ${revoked} were revoked, ${alive} are alive`
}
