/** The checks that locks, leaderships, permits and tasks share. */
import { textOf } from '@etcd-ts/api'
import type { Lock } from '@etcd-ts/client'
import { HistoryError } from '@etcd-ts/testkit'
import type { RecipeSimulation } from './recipe-simulation.ts'
import type { SimClient } from './sim-client.ts'
import type { StoredKey } from './store-history.ts'

type Claim = Pick<Lock, 'claim' | 'revision' | 'signal'>

const FENCED = '/fenced'

/** Every way to write with `holding`. */
const fencedWrites: readonly ((client: SimClient, value: string, holding: Claim) => Promise<unknown>)[] = [
  ({ etcd }, value, holding) => etcd.put(FENCED, value, { holding }),
  ({ etcd }, value, holding) => etcd.update(FENCED, () => value, { holding }),
  ({ etcd }, value, holding) => etcd.txn({ do: [{ put: FENCED, value }] }, { holding }),
  ({ etcd }, value, holding) => etcd.transact(async (tx) => tx.put(FENCED, value), { holding }),
  ({ etcd }, value, holding) => etcd.txn({ holding, do: [{ put: FENCED, value }] }),
  ({ etcd }, value, holding) => etcd.txn({ if: [{ holding }], do: [{ put: FENCED, value }] }),
]

interface Holder {
  readonly client: SimClient
  readonly claim: Claim
  readonly stored: StoredKey
  readonly resource: string
}

/**
 * Checks that:
 *
 * - no more than `holdersMax` believe that they hold a resource, apart from those whose key an operator has removed;
 * - the signal of a claim whose key is gone aborts soon, once its client is connected;
 * - no write with `holding` is applied after the claim's key is gone;
 * - if there is one holder at a time, the writes' fencing tokens never decrease.
 */
export class Claims {
  readonly #sim: RecipeSimulation
  readonly #holdersMax: number
  readonly #all: Holder[] = []
  /** By resource, the fencing token of the last write. */
  readonly #tokens = new Map<string, number>()
  #believers: Holder[] = []

  constructor(sim: RecipeSimulation, holdersMax: number) {
    this.#sim = sim
    this.#holdersMax = holdersMax
    sim.always(() => this.#checkSignals())
    sim.onRevision((revision) => this.#checkWrite(revision))
  }

  /** The number of claims so far. */
  get count(): number {
    return this.#all.length
  }

  /** The number of those that believe that they hold a claim. */
  get holders(): number {
    return this.#current().length
  }

  /** Acts as a careless holder: it stalls, and writes without looking at its signal. */
  async hold(client: SimClient, claim: Claim, resource = ''): Promise<void> {
    const { history, cluster } = this.#sim
    const { random } = client
    const stored = history.get(textOf(claim.claim.key), claim.claim.created)!
    cluster.note(`${client.name} holds ${stored.key} of revision ${stored.created}`)
    const index = this.#all.push({ client, claim, stored, resource }) - 1
    this.#believers.push(this.#all[index]!)
    this.#checkHolders(resource)
    for (let writes = random.between(1, 2); writes > 0; writes--) {
      await client.idle(1200)
      if (history.deletion(stored.key, stored.created) !== undefined) {
        await client.idleUntil(() => claim.signal.aborted)
        this.#sim.count('write after a lost claim')
      }
      await random.pick(fencedWrites)(client, String(index), claim)
    }
  }

  #checkWrite(revision: number): void {
    const { history } = this.#sim
    const written = history.get(FENCED, revision)
    if (written?.revision !== revision) return
    const { stored, claim, resource } = this.#all[Number(written.value)]!
    if (history.get(stored.key, revision)?.created !== stored.created) {
      throw new HistoryError(`the holder of ${stored.key} wrote at ${revision}, after it had lost its claim`)
    }
    const token = this.#tokens.get(resource) ?? 0
    if (this.#holdersMax === 1 && claim.revision < token) {
      throw new HistoryError(`token ${claim.revision} wrote at ${revision}, after token ${token}`)
    }
    this.#tokens.set(resource, claim.revision)
  }

  #current(): readonly Holder[] {
    this.#believers = this.#believers.filter(
      ({ client, claim }) => client.process.isAlive && !claim.signal.aborted,
    )
    return this.#believers
  }

  #checkHolders(resource: string): void {
    const holders = this.#current().filter(
      (each) => each.resource === resource && !this.#sim.isRemoved(each.stored),
    )
    if (holders.length > this.#holdersMax) {
      throw new HistoryError(`too many holders: ${holders.map(({ client }) => client.name).join(', ')}`)
    }
  }

  #checkSignals(): void {
    for (const { client, stored } of this.#believers) {
      const deletion = this.#sim.history.deletion(stored.key, stored.created)
      if (deletion === undefined || !this.#sim.isOverdue(deletion)) continue
      if (this.#current().some((holder) => holder.stored === stored)) {
        throw new HistoryError(`${client.name} has not noticed that ${stored.key} was deleted at ${deletion}`)
      }
    }
  }
}
