// Many watchers on the leader of three members. Each connection has one stream, and each key a hundred watchers.
import { fill, keyOf } from '../fill.mjs'
import { statusOf } from '../servers.mjs'
import { Watchers, creation } from '../watchers.mjs'
import { newCluster } from './product.mjs'
import { step } from './step.mjs'

const PER_CONNECTION = 20
const PER_KEY = 100
const EVENTS_EACH = 10
const PREFIX = 'watched/'

/** Opens the watchers. `received` resolves when each has had its events. */
async function watch(cluster, count, startRevision) {
  let onReceived
  const received = new Promise((resolve) => (onReceived = resolve))
  const watchers = new Watchers(count, () => watchers.received === count * EVENTS_EACH && onReceived())
  const connections = count / PER_CONNECTION
  const requestOf = (i) => creation({ key: keyOf(PREFIX, i % (count / PER_KEY)), startRevision })
  await watchers.open(cluster.port, { streams: connections, connections, requestOf })
  return { received, close: () => watchers.close() }
}

export async function measureWatchers(product, count) {
  const cluster = newCluster(product, 3)
  await cluster.start()
  const firstRevision = BigInt((await statusOf(cluster)).header.revision) + 1n
  const watchers = await step('connecting and watching', cluster, () => watch(cluster, count, 0n))
  await step(`${EVENTS_EACH} events for each`, cluster, async () => {
    for (let i = 0; i < EVENTS_EACH; i++) await fill(cluster, PREFIX, count / PER_KEY, { perTxn: 1 })
    await watchers.received
  })
  await step('all reconnect and replay these', cluster, async () => {
    watchers.close()
    const resumed = await watch(cluster, count, firstRevision)
    await resumed.received
  })
}
