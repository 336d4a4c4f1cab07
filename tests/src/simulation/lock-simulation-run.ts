/** Runs clients that contend for one lock in a simulated cluster, and checks mutual exclusion. */
import { Mutex, Session, type TransportClient } from '@etcd-ts/client'
import { HistoryError, type SeededRandom } from '@etcd-ts/testkit'
import { SimClient } from './recipes/sim-client.ts'
import { type ClusterOptions, SimCluster } from './sim-cluster.ts'
import { disturb } from './troubles.ts'

const CONTENDERS = 4
const DISTURBANCE_MS = 15_000
const TTL_SECONDS = 2n
const NAME = Buffer.from('lock')
const GUARDED = Buffer.from('guarded')

/** A write by the lock's holder. */
interface Guarded {
  /** The write's revision. */
  readonly revision: number
  /** Create revision of the holder's key. */
  readonly token: number
}

export class LockSimulation {
  readonly cluster: SimCluster
  readonly random: SeededRandom
  readonly writes: Guarded[] = []
  #isOver = false

  constructor(seed: number, options: ClusterOptions = {}) {
    this.cluster = new SimCluster(seed, { members: 3, ...options })
    this.random = this.cluster.random.fork()
  }

  /**
   * Clients lock and unlock during and after the faults.
   *
   * @returns the number of times that the lock changed holders
   * @throws HistoryError if a holder wrote after its successor did
   */
  async survive(): Promise<number> {
    const { cluster } = this
    try {
      cluster.found()
      await cluster.until('a cluster', () => cluster.isOne())
      const contenders = Array.from({ length: CONTENDERS }, () => this.#contend())
      await disturb(cluster, DISTURBANCE_MS)
      await cluster.rejoin()
      const before = this.writes.length
      await cluster.until('a holder after the trouble', () => this.writes.length > before)
      this.#isOver = true
      await cluster.settle('the end of all contenders', Promise.all(contenders))
      return this.#check()
    } finally {
      await cluster.close()
    }
  }

  #check(): number {
    const writes = this.writes.toSorted((a, b) => a.revision - b.revision)
    let changes = 0
    for (const [i, { revision, token }] of writes.entries()) {
      const last = writes[i - 1]?.token ?? 0
      if (token < last) throw new HistoryError(`holder ${token} wrote at ${revision}, after holder ${last}`)
      if (token > last) changes++
    }
    return changes
  }

  async #contend(): Promise<void> {
    const { cluster } = this
    const client = new SimClient(cluster, 'contender').core
    while (!this.#isOver) {
      // After any failure, retry with a new session.
      await this.#hold(client).catch(() => cluster.clock.sleep(100))
    }
  }

  /** Acquires the lock once, and makes guarded writes while holding it. */
  async #hold(client: TransportClient): Promise<void> {
    const { random, cluster } = this
    const session = await Session.open(client, { ttlSeconds: TTL_SECONDS })
    const mutex = new Mutex(session, NAME)
    try {
      await mutex.lock()
      for (let writes = random.between(1, 4); writes > 0; writes--) {
        const token = mutex.createRevision!
        const { succeeded, header } = await client.kv.txn({
          compare: [mutex.isOwner()],
          success: [{ request: { case: 'requestPut', value: { key: GUARDED } } }],
        })
        if (succeeded) this.writes.push({ revision: header!.revision, token })
        await cluster.clock.sleep(random.below(200))
      }
      // Some holders abandon their session without unlocking.
      if (random.chance(0.3)) session.orphan()
      else await mutex.unlock({ timeoutMs: 1000 })
    } finally {
      if (random.chance(0.5)) await session.close({ timeoutMs: 1000 })
      else session.orphan()
    }
  }
}
