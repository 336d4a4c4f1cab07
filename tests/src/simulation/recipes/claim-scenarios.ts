/** The recipes that make processes wait for each other. `Claims` has the promises that they share. */
import { Barrier, Semaphore } from '@etcd-ts/client'
import { HistoryError } from '@etcd-ts/testkit'
import { Claims } from './claims.ts'
import { numbers } from './numbers.ts'
import { type RecipeSimulation, TTL } from './recipe-simulation.ts'

/** A lock has one holder at a time. */
export async function lock(sim: RecipeSimulation): Promise<void> {
  const claims = new Claims(sim, 1)
  sim.start(3, async (client) => {
    const { etcd, random } = client
    const lock = await (random.chance(0.8)
      ? etcd.lock('/lock', { ttl: TTL })
      : etcd.tryLock('/lock', { ttl: TTL }))
    if (lock === undefined) return
    try {
      await claims.hold(client, lock)
    } finally {
      await lock.unlock()
    }
  })
  await sim.disturb({ claims: '/lock/', malformed: () => sim.history.keys('/lock/') })
  await sim.progress('another holder', () => claims.count)
}

/** A semaphore has no more holders than permits, and loses no permit. */
export async function semaphore(sim: RecipeSimulation): Promise<void> {
  const claims = new Claims(sim, 2)
  sim.start(4, async (client) => {
    const permit = await new Semaphore(client.etcd.at('/permits/'), 2).acquire({ ttl: TTL })
    try {
      await claims.hold(client, permit)
    } finally {
      await permit.revoke()
    }
  })
  await sim.disturb({ claims: '/permits/', malformed: () => sim.history.keys('/permits/') })
  await sim.until('two holders', () => claims.holders === 2)
}

/** An election has one leader at a time. Observers see only leaders, in order, and catch up with the last. */
export async function election(sim: RecipeSimulation): Promise<void> {
  const { history } = sim
  const claims = new Claims(sim, 1)
  let values = 0
  sim.start(3, async (client) => {
    const leadership = await client.etcd.at('', numbers).campaign('/election', values++, { ttl: TTL })
    try {
      await claims.hold(client, leadership)
      await leadership.proclaim(values++)
    } finally {
      await leadership.resign()
    }
  })

  let seen = 0
  sim.start(1, async ({ etcd }) => {
    let last = 0
    for await (const { value, created } of etcd.at('', numbers).leaders('/election', sim.skipping)) {
      const hasLed = history
        .revisions(created)
        .some((revision) => history.list('/election/', revision)[0]?.value === String(value))
      if (!hasLed) throw new HistoryError(`the observer saw ${value}, which never led`)
      if (created < last) throw new HistoryError(`the observer saw leader ${created} after ${last}`)
      seen = last = created
    }
  })
  await sim.disturb({ claims: '/election/', malformed: () => history.keys('/election/') })
  await sim.progress('another leader', () => claims.count)
  const { revision } = history
  await sim.until('news of a new leader', () => seen > revision)
}

/** A barrier opens for all, and only once enough processes have come. */
export async function barrier(sim: RecipeSimulation): Promise<void> {
  const COUNT = 3
  /** The calls of `wait` in each round. One that has failed may count until its lease expires. */
  const calls: number[] = []
  const rounds = Array.from({ length: COUNT }, () => 0)
  for (const party of rounds.keys()) {
    sim.start(1, async (client) => {
      const round = rounds[party]!
      await client.idle(party === 0 ? 3000 : 100)
      calls[round] = (calls[round] ?? 0) + 1
      await new Barrier(client.etcd.at(`/rounds/${round}/`), COUNT).wait({ ttl: TTL })
      if (calls[round] < COUNT) throw new HistoryError(`round ${round} opened for ${calls[round]} processes`)
      rounds[party] = round + 1
    })
  }
  await sim.disturb({ claims: '/rounds/', malformed: () => sim.history.keys('/rounds/') })
  await sim.progress('another round', () => Math.min(...rounds))
}
