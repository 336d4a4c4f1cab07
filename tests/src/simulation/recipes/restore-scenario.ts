/** A cluster that loses its recent history while its clients keep running. */
import { everything, Queue, Semaphore, Services, Topic } from '@etcd-ts/client'
import { HistoryError } from '@etcd-ts/testkit'
import type { RecipeSimulation } from './recipe-simulation.ts'
import type { SimClient } from './sim-client.ts'

/** No lease expires during the scenario, so that only the restore can end a claim. */
const HELD = { ttl: 600, timeoutMs: Infinity }
/** More revisions than the programs write after the restore. */
const LOST_WRITES = 40

/**
 * After a restore, every reader shows the new value and every holder acquires its claim again. Each has a client of its
 * own, so that none learns of the restore from another. Before it, a member that lags alarms nobody.
 */
export async function restore(sim: RecipeSimulation): Promise<void> {
  const { cluster, history, operator } = sim
  const shown = new Map<string, string | undefined>()
  const alarm = (name: string): void => {
    if (!cluster.isRestored) throw new HistoryError(`the ${name} had a false alarm`)
  }
  const readers: Record<string, (client: SimClient, show: (value?: string) => void) => Promise<void>> = {
    async watch({ etcd }, show) {
      for await (const { events, gap } of etcd.watch('/config/a', { from: 1 })) {
        if (gap) alarm('watch')
        show(gap ? (await etcd.get('/config/a')).value : events[0]!.value)
      }
    },
    async 'live map'({ etcd }, show) {
      const map = await etcd.at('/config/').live()
      show(map.get('a'))
      for await (const _ of map.changes()) show(map.get('a'))
    },
    async observer({ etcd }, show) {
      for await (const { value } of etcd.leaders('/config')) show(value)
    },
    async reader({ etcd }, show) {
      for await (const { value } of new Topic(etcd.at('/news/')).read({ from: 1 })) show(value)
    },
    worker: ({ etcd }, show) =>
      new Queue(etcd.at('/jobs/')).work(({ value }) => show(value), { ttl: HELD.ttl }),
    async consumer({ etcd }, show) {
      for await (const { value } of new Topic(etcd.at('/news/')).read({ from: 1, consumer: 'c' })) show(value)
    },
  }
  const holders: Record<string, (client: SimClient) => Promise<{ readonly signal: AbortSignal }>> = {
    lock: ({ etcd }) => etcd.lock('/lock', HELD),
    leader: ({ etcd }) => etcd.campaign('/election', '', HELD),
    permit: ({ etcd }) => new Semaphore(etcd.at('/permits/'), 1).acquire(HELD),
  }
  const write = (work: Promise<unknown>): Promise<unknown> => cluster.settle('a write', work)
  const announce = async (value: string): Promise<void> => {
    await write(operator.etcd.put('/config/a', value))
    await write(new Topic(operator.etcd.at('/news/')).publish(value))
    await write(new Queue(operator.etcd.at('/jobs/')).add(value))
    for (const name of Object.keys(readers))
      await sim.until(`the ${value} value at the ${name}`, () => shown.get(name) === value)
  }

  for (const [name, read] of Object.entries(readers))
    sim.start(1, (client) => read(client, (value) => shown.set(name, value)))
  sim.start(1, async ({ etcd }) => {
    for await (const _ of etcd.watch(everything, { from: 1_000_000 })) alarm('watch from a future revision')
  })
  await announce('saved')
  // The restore brings back the key of this idle worker, and a lease that nobody renews.
  await sim.until('an idle worker', () => history.list('/jobs/waiting/').length > 0)
  const { lease } = history.list('/jobs/waiting/')[0]!
  const snapshot = await sim.snapshot()

  for (let i = 0; i < LOST_WRITES; i++) await write(operator.etcd.put('/other', ''))
  const lagging = cluster.nodes.find((node) => node !== cluster.leader)!
  const heldAgain = new Set<string>()
  for (const [name, acquire] of Object.entries(holders)) {
    // One holds, and one waits.
    sim.start(2, async (client) => {
      const { signal } = await acquire(client)
      if (cluster.isRestored) heldAgain.add(name)
      await client.idleUntil(() => signal.aborted)
      alarm(name)
    })
  }
  sim.start(1, async (client) => {
    await new Services(client.etcd.at('/services/')).register('a', '', HELD)
    await client.idleUntil(() => false)
  })
  await cluster.pass(500)
  cluster.network.partition(
    [lagging.address],
    cluster.nodes.filter((node) => node !== lagging).map(({ address }) => address),
  )
  // Watches resume on each member in turn, before the isolated one notices that it has no leader.
  for (let i = 0; i < 2 * cluster.nodes.length; i++) {
    // A write that has timed out may be applied later, and must not replace the next value.
    void operator.etcd
      .txn(
        { if: [{ key: '/config/a', not: { value: 'lost' } }], do: [{ put: '/config/a', value: 'ahead' }] },
        { timeoutMs: 100 },
      )
      .catch(() => undefined)
    await cluster.pass(80)
    for (const { transport } of sim.clients) transport.reset()
  }
  await cluster.rejoin()
  await announce('lost')

  await sim.restore(snapshot)
  await announce('new')
  await write(operator.etcd.revoke(lease))
  for (const name of Object.keys(holders)) await sim.until(`a new ${name}`, () => heldAgain.has(name))
  await sim.until('the service', () => history.get('/services/a') !== undefined)
}
