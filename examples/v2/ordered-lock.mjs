// A lock with a queue: first come, first served.
// Run a member (npm start), then: node examples/v2/ordered-lock.mjs
import { add, changes, get, isEnd, remove, unless } from './keys.mjs'

const queue = '/locks/queue'

/** Joins the queue. POST creates a key named by its index, so keys sort by arrival. @param {string} who */
async function enter(who) {
  // If a client dies, its key expires after ten seconds. A client that waits longer calls keepAlive.
  const { node } = await add(queue, { value: who, ttl: 10 })
  return node.key
}

/** Waits until `place` is the first key in the queue. @param {string} place */
async function waitForTurn(place) {
  for (;;) {
    const { node, index } = await get(queue, { sorted: true })
    const places = (node.nodes ?? []).map(({ key }) => key)
    const at = places.indexOf(place)
    if (at < 0) throw new Error(`${place} has expired`)
    if (at === 0) return
    // Watch only the preceding key, so that each release wakes one waiter instead of all.
    for await (const change of changes(places[at - 1], index + 1)) if (isEnd(change)) break
  }
}

/** @param {{ who: string, place: string }} visitor */
async function visit({ who, place }) {
  await waitForTurn(place)
  console.log(`${who} is inside`)
  await remove(place)
}

await remove(queue, { recursive: true }).catch(unless(100))
const visitors = []
for (const who of ['Ada', 'Grace', 'Barbara']) visitors.push({ who, place: await enter(who) })
// The lock is granted in key order, whichever client starts waiting first.
await Promise.all(visitors.toReversed().map(visit))
