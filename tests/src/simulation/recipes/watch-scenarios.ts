/** The recipes that follow keys over time. */
import { type Discovery, type LiveMap, type Registration, Services, Topic } from '@etcd-ts/client'
import { HistoryError } from '@etcd-ts/testkit'
import { Ledger } from './ledger.ts'
import { isValid, numbers } from './numbers.ts'
import { type RecipeSimulation, TTL } from './recipe-simulation.ts'
import { LOOK_MS, type SimClient } from './sim-client.ts'

/** A member that has lost its leader closes its watches after three election timeouts, and takes up to two to notice. */
const UNNOTICED_MS_MAX = 6_000

/** A live map mirrors its keys: see `mirror`. */
export async function live(sim: RecipeSimulation): Promise<void> {
  const keys = ['a', 'b', 'c', 'd']
  let values = 0
  sim.start(1, async ({ etcd, random }) => {
    const store = etcd.at('/config/', numbers)
    await (random.chance(0.7) ? store.put(random.pick(keys), values++) : store.delete(random.pick(keys)))
  })
  sim.start(2, async (client) => {
    await mirror(
      sim,
      client,
      '/config/',
      await client.etcd.at('/config/', numbers).live(undefined, sim.skipping),
    )
  })
  await sim.disturb({ malformed: () => [...keys, 'e'].map((key) => `/config/${key}`) })
}

/** A service is listed for as long as it is registered, whatever happened to its key, and no longer. */
export async function services(sim: RecipeSimulation): Promise<void> {
  const servicesOf = ({ etcd }: SimClient): Services<number, number> =>
    new Services(etcd.at('/services/', numbers))
  const registered = new Map<SimClient, { readonly id: number; readonly registration: Registration }>()
  let instances = 0
  let isSteady = false
  for (const [name, lifeMs] of Object.entries({ a: Infinity, b: Infinity, c: 4000 })) {
    sim.start(1, async (client) => {
      const id = instances++
      const registration = await servicesOf(client).register(name, id, { ttl: TTL })
      registered.set(client, { id, registration })
      const untilMs = sim.nowMs + lifeMs * client.random.fraction()
      await client.idleUntil(() => registration.signal.aborted || (sim.nowMs > untilMs && !isSteady))
      if (client.isOpen && registration.signal.aborted) {
        throw new HistoryError(`service ${name} has given up: ${String(registration.signal.reason)}`)
      }
      registered.delete(client)
      await registration.deregister()
      await client.idle(2000)
      await client.idleUntil(() => !isSteady)
    })
  }
  sim.start(1, async (client) => {
    const discovery = await servicesOf(client).discover(undefined, sim.skipping)
    await mirror(sim, client, '/services/', discovery.services, () => checkPicks(discovery))
  })
  await sim.disturb({ claims: '/services/', malformed: () => ['/services/x'] })
  isSteady = true
  await sim.until('a list of exactly the registered services', () => {
    const listed = sim.history
      .list('/services/')
      .filter(isValid)
      .map(({ value }) => Number(value))
    const expected = sim.clients.flatMap((client) => registered.get(client)?.id ?? [])
    return listed.length === expected.length && expected.every((id) => listed.includes(id))
  })
}

/** One round of picks yields each listed instance. */
function checkPicks(discovery: Discovery<number>): void {
  const listed = [...discovery.services.keys()]
  const picked = new Set(listed.map(() => discovery.pick().key))
  if (listed.some((name) => !picked.has(name)))
    throw new HistoryError(`picked ${[...picked].join()} from ${listed.join()}`)
}

/**
 * Checks, until the client is closed, that a live map has exactly the valid values of its revision, has reported the
 * others, says so if it is far behind, and catches up once it is connected.
 */
async function mirror(
  sim: RecipeSimulation,
  client: SimClient,
  prefix: string,
  map: LiveMap<number>,
  checkMore?: () => void,
): Promise<void> {
  const { history } = sim
  let lastMissed: number | undefined
  let looksBehind = 0
  await client.idleUntil(() => {
    const { revision, signal, stale } = map
    if (signal.aborted) throw new HistoryError(`the map has stopped: ${String(signal.reason)}`)
    const stored = history.list(prefix, revision)
    const expected = stored
      .filter(isValid)
      .map(({ key, value }) => `${key}=${value}`)
      .sort()
    const actual = Array.from(map, ([key, value]) => `${prefix}${key}=${value}`).sort()
    if (String(actual) !== String(expected)) {
      throw new HistoryError(
        `the map has ${String(actual)} at ${revision}, and the store ${String(expected)}`,
      )
    }
    if (!stored.every(isValid)) sim.count('skipped value')
    const unreported = stored.find((each) => !isValid(each) && !sim.reported.has(each.revision))
    if (unreported !== undefined) throw new HistoryError(`${unreported.key} was skipped silently`)
    const missed = history.nextChange(prefix, revision)
    if (missed !== undefined && sim.isOverdue(missed))
      throw new HistoryError(`the map lacks revision ${missed}`)
    if (stale !== undefined && sim.isOverdue(0)) throw new HistoryError(`the map stays ${stale.reason}`)
    if (stale !== undefined) sim.count('stale map')
    // A process that was paused needs time to notice, so this counts looks instead of milliseconds.
    looksBehind = missed !== undefined && missed === lastMissed && stale === undefined ? looksBehind + 1 : 0
    lastMissed = missed
    if (looksBehind * LOOK_MS > UNNOTICED_MS_MAX)
      throw new HistoryError(`the map lacks ${missed} and is not stale`)
    checkMore?.()
    return false
  })
}

/**
 * Each message is published once. A reader gets each valid one once and in order. A named consumer misses none across
 * restarts.
 */
export async function topic(sim: RecipeSimulation): Promise<void> {
  const topicOf = ({ etcd }: SimClient): Topic<number, number> => new Topic(etcd.at('/news/', numbers))
  const messages = () => sim.history.puts('/news/messages/').filter(isValid)
  const ledger = new Ledger()
  sim.start(1, async (client) => {
    await ledger.attempt((id) => topicOf(client).publish(id))
    await client.idle(400)
  })

  const counts = [undefined, 'mailer'].map((consumer) => {
    const count = { read: 0 }
    sim.start(1, async (client) => {
      let next = consumer === undefined ? 0 : undefined
      for await (const { value } of topicOf(client).read({ from: 1, consumer, ...sim.skipping })) {
        const index = messages().findIndex((message) => message.value === String(value))
        if (next === undefined ? index > count.read : index !== next) {
          throw new HistoryError(`${client.name} got message ${index} instead of ${next ?? count.read}`)
        }
        next = index + 1
        count.read = Math.max(count.read, next)
        if (consumer !== undefined && client.random.chance(0.1)) break
      }
    })
    return count
  })
  await sim.disturb({
    deleted: '/news/readers/',
    malformed: () => [`/news/messages/${sim.nowMs}`, '/news/readers/mailer'],
  })
  const { length } = messages()
  await sim.until('all messages', () => counts.every(({ read }) => read > length))
  ledger.check(messages().map(({ value }) => Number(value)))
}
