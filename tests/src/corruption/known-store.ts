/** The only writer of a store, which therefore knows every right answer. */
import { etcdserverpb, mvccpb } from '@etcd-ts/api'
import { type ClusterProcess, GrpcClient, GrpcError, type SeededRandom } from '@etcd-ts/testkit'

const { KVService, LeaseService, AuthService, WatchService } = etcdserverpb
const KEYS = 150
/** The history is compacted to between one and two times this many revisions. */
const KEPT_REVISIONS = 60
const COUNTER = Buffer.from('counter')
const ALL = { key: Buffer.of(0), rangeEnd: Buffer.of(0) }
const TIMEOUT_MS = 5000

interface Change {
  readonly revision: number
  readonly key: string
  /** In base64; undefined for a deletion. */
  readonly value: string | undefined
}

const text = (bytes: Uint8Array, encoding?: 'base64'): string => Buffer.from(bytes).toString(encoding)

export class KnownStore {
  /** The pairs at `#compacted`, and the changes after it. */
  #base = new Map<string, Change>()
  #changes: Change[] = []
  #compacted = 1
  #revision = 1
  readonly #leases = [1n, 2n, 3n]
  readonly #roles = ['reader', 'writer']

  static async create(cluster: ClusterProcess, random: SeededRandom): Promise<KnownStore> {
    const store = new KnownStore()
    for (const ID of store.#leases) await cluster.call(LeaseService.LeaseGrant, { ID, TTL: 100_000n })
    for (const name of store.#roles) await cluster.call(AuthService.RoleAdd, { name })
    await store.write(cluster, random, 100)
    return store
  }

  /** Makes `revisions` transactions of puts and deletes. Each is applied once, however often it has to be sent. */
  async write(cluster: ClusterProcess, random: SeededRandom, revisions: number): Promise<void> {
    for (let i = 0; i < revisions; i++) {
      const revision = this.#revision + 1
      const live = this.#pairsAt(this.#revision)
      const keys = new Set(Array.from({ length: random.pick([0, 1, 2, 12]) }, () => `k${random.below(KEYS)}`))
      const changes = [COUNTER.toString(), ...keys].map((key): Change => {
        if (key.startsWith('k') && live.has(key) && random.chance(0.2))
          return { revision, key, value: undefined }
        const length = 1 + random.below(random.chance(0.03) ? 9000 : 400)
        return { revision, key, value: text(random.bytes(length), 'base64') }
      })
      const { VERSION } = etcdserverpb.CompareTarget
      await cluster.call(KVService.Txn, {
        compare: [
          {
            key: COUNTER,
            target: VERSION,
            targetUnion: { case: 'version', value: BigInt(this.#revision - 1) },
          },
        ],
        success: changes.map(({ key, value }): etcdserverpb.RequestOpInit => ({
          request:
            value === undefined
              ? { case: 'requestDeleteRange', value: { key: Buffer.from(key) } }
              : { case: 'requestPut', value: { key: Buffer.from(key), value: Buffer.from(value, 'base64') } },
        })),
      })
      this.#changes.push(...changes)
      this.#revision = revision
    }
    if (this.#revision - this.#compacted > 2 * KEPT_REVISIONS) await this.#compact(cluster)
  }

  async #compact(cluster: ClusterProcess): Promise<void> {
    const revision = this.#revision - KEPT_REVISIONS
    this.#base = this.#pairsAt(revision)
    this.#changes = this.#changes.filter((change) => change.revision > revision)
    this.#compacted = revision
    // A failure means that it may not have happened, which changes no answer.
    const member = cluster.members.findLast(({ isUp }) => isUp)
    await member?.grpc.call(KVService.Compact, { revision: BigInt(revision) }).catch(() => undefined)
  }

  #pairsAt(revision: number): Map<string, Change> {
    const pairs = new Map(this.#base)
    for (const change of this.#changes) {
      if (change.revision > revision) break
      if (change.value === undefined) pairs.delete(change.key)
      else pairs.set(change.key, change)
    }
    return pairs
  }

  /**
   * Reads everything from one member: the keys now and in the past, the history, the leases and the roles.
   *
   * @returns what was wrong, if anything
   * @throws GrpcError if all answers were right, but a call failed
   */
  async check(endpoint: string): Promise<string | undefined> {
    const client = new GrpcClient(endpoint)
    const options = { timeoutMs: TIMEOUT_MS }
    const keysAt = async (revision: number): Promise<boolean> => {
      const { kvs } = await client.call(KVService.Range, { ...ALL, revision: BigInt(revision) }, options)
      const expected = [...this.#pairsAt(revision || this.#revision).values()]
      return isSame(
        kvs.map(changeOf),
        expected.toSorted((a, b) => (a.key < b.key ? -1 : 1)),
      )
    }
    const checks: Record<string, () => Promise<boolean>> = {
      keys: () => keysAt(0),
      'past keys': () => keysAt(this.#compacted + 1),
      leases: async () => {
        const { leases } = await client.call(LeaseService.LeaseLeases, {}, options)
        return isSame(leases.map(({ ID }) => String(ID)).toSorted(), this.#leases.map(String))
      },
      roles: async () => isSame((await client.call(AuthService.RoleList, {}, options)).roles, this.#roles),
      history: () => this.#hasRightHistory(client),
    }
    let failure: GrpcError | undefined
    try {
      for (const [name, isRight] of Object.entries(checks)) {
        try {
          if (!(await isRight())) return `wrong ${name}`
        } catch (error) {
          if (!(error instanceof GrpcError)) throw error
          failure ??= error
        }
      }
    } finally {
      client.close()
    }
    if (failure !== undefined) throw failure
    return undefined
  }

  async #hasRightHistory(client: GrpcClient): Promise<boolean> {
    const seen: Change[] = []
    const watch = client.open(WatchService.Watch, ({ events }) => {
      for (const { type, kv } of events)
        seen.push(type === mvccpb.EventType.DELETE ? { ...changeOf(kv!), value: undefined } : changeOf(kv!))
      if (seen.at(-1)?.revision === this.#revision) watch.cancel()
    })
    const value = { ...ALL, startRevision: BigInt(this.#compacted + 1) }
    watch.send({ requestUnion: { case: 'createRequest', value } })
    const timer = setTimeout(() => watch.cancel(), TIMEOUT_MS)
    const { code, text } = await watch.ended
    clearTimeout(timer)
    if (seen.at(-1)?.revision === this.#revision) return isSame(seen, this.#changes)
    if (!isSame(seen, this.#changes.slice(0, seen.length))) return false
    throw new GrpcError(code, text)
  }
}

function changeOf({ key, value, modRevision }: mvccpb.KeyValue): Change {
  return { revision: modRevision, key: text(key), value: text(value, 'base64') }
}

function isSame(actual: unknown, expected: unknown): boolean {
  return JSON.stringify(actual) === JSON.stringify(expected)
}
