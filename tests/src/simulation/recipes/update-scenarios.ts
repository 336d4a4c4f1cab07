/** Read-modify-write. Each change appends its number to a list, so the history shows what was applied how often. */
import { InvalidValueError, json } from '@etcd-ts/client'
import { HistoryError } from '@etcd-ts/testkit'
import { Ledger } from './ledger.ts'
import type { RecipeSimulation } from './recipe-simulation.ts'
import type { SimClient } from './sim-client.ts'

const lists = json<number[], number[]>({
  '~standard': {
    version: 1,
    vendor: 'simulation',
    validate: (value) => (Array.isArray(value) ? { value } : { issues: [{ message: 'not a list' }] }),
  },
})

/** Concurrent updates of one key, from one client and from several, are neither lost nor doubled. */
export async function update(sim: RecipeSimulation): Promise<void> {
  const ledger = new Ledger()
  const applied = appendedTo(sim, ['/lists/a'])
  sim.start(2, (client) =>
    concurrently(sim, client, 8, () =>
      ledger.attempt(async (id) => {
        const { value } = await client.etcd
          .at('/lists/', lists)
          .update('a', (list = []) => [...list, id], limitsOf(client))
        if (!value?.includes(id)) throw new HistoryError(`the result of update ${id} lacks its change`)
      }),
    ),
  )
  await sim.disturb({ deleted: '/lists/', malformed: () => ['/lists/a'] })
  await sim.progress('another update', () => ledger.acknowledged.length)
  ledger.check(applied)
}

/** A transaction reads one revision, and its writes are applied together, once. */
export async function transact(sim: RecipeSimulation): Promise<void> {
  const { history } = sim
  const ledger = new Ledger()
  const applied = appendedTo(sim, ['/lists/a', '/lists/b'])
  sim.start(2, (client) =>
    concurrently(sim, client, 3, () =>
      ledger.attempt((id) =>
        client.etcd.at('/lists/', lists).transact(async (tx) => {
          const a = await tx.get('a')
          await client.idle(30)
          const b = await tx.get('b')
          const isSnapshot = history
            .revisions(Math.max(a.revision, b.revision))
            .some((revision) =>
              [a, b].every(
                (entry) => (history.get(`/lists/${entry.key}`, revision)?.revision ?? 0) === entry.revision,
              ),
            )
          if (!isSnapshot) throw new HistoryError(`transaction ${id} saw half of another`)
          for (const { key, value = [] } of [a, b]) tx.put(key, [...value, id])
        }, limitsOf(client)),
      ),
    ),
  )
  await sim.disturb({ deleted: '/lists/', malformed: () => ['/lists/a'] })
  await sim.progress('another transaction', () => ledger.acknowledged.length)
  ledger.check(applied)
}

async function concurrently(
  sim: RecipeSimulation,
  client: SimClient,
  countMax: number,
  call: () => Promise<void>,
): Promise<void> {
  const repair = async (error: unknown): Promise<void> => {
    if (!(error instanceof InvalidValueError)) throw error
    sim.count('repaired value')
    const { fullKey: key, revision } = error
    await client.etcd.txn({ if: [{ key, revision }], do: [{ delete: key }] })
  }
  const calls = Array.from({ length: client.random.between(1, countMax) }, () =>
    sim.tolerate(client, () => call().catch(repair)),
  )
  await Promise.all(calls)
  await client.idle(1000)
}

/** Some calls time out while they wait for another, or while their write is in flight. */
function limitsOf({ random }: SimClient): { readonly timeoutMs: number } {
  return { timeoutMs: random.pick([random.between(5, 200), 3000, 10_000]) }
}

/** Checks that a change appends one number to all `keys` and drops none. Collects the numbers in the returned array. */
function appendedTo(sim: RecipeSimulation, keys: readonly string[]): number[] {
  const { history } = sim
  const applied: number[] = []
  sim.onRevision((revision) => {
    const list = keys
      .map((key) => history.get(key, revision))
      .find((stored) => stored?.revision === revision && stored.value.startsWith('['))
    if (list === undefined) return
    const id = (JSON.parse(list.value) as number[]).at(-1)!
    for (const key of keys) {
      const before = history.get(key, revision - 1)?.value
      if (history.get(key, revision)?.value !== (before?.replace(']', `,${id}]`) ?? `[${id}]`))
        throw new HistoryError(`change ${id} is not based on the latest value of ${key}`)
    }
    if (applied.includes(id)) throw new HistoryError(`change ${id} was applied twice`)
    applied.push(id)
  })
  return applied
}
