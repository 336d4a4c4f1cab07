// Leader election: when the leader resigns or dies, another candidate takes over.
// Run a member (npm start), then: node examples/v2/election.mjs
import { changes, get, isEnd, keepAlive, remove, set, unless } from './keys.mjs'

const office = '/leader'

/**
 * Waits until elected, then leads until the signal aborts.
 * @param {string} who
 * @param {AbortSignal} signal
 */
async function stand(who, signal) {
  const content = { value: who, ttl: 2 }
  for (;;) {
    try {
      await set(office, { ...content, prevExist: false })
      break
    } catch (error) {
      if (error.code !== 105) throw error
      for await (const change of changes(office, error.index + 1)) if (isEnd(change)) break
    }
  }
  if (!(await keepAlive(office, content, signal))) throw new Error(`${who} has lost the office`)
}

await remove(office).catch(unless(100))
const [north, south] = [new AbortController(), new AbortController()]
const { index } = await get('/')
const standing = [stand('north', north.signal)]

// Any client can read or watch the key to find the leader.
for await (const change of changes(office, index + 1)) {
  if (isEnd(change)) {
    console.log(`${change.prevNode?.value} is gone (${change.action})`)
    if (south.signal.aborted) break
  } else if (change.node.value === 'north') {
    console.log('north leads, and dies')
    standing.push(stand('south', south.signal))
    north.abort()
  } else {
    console.log('south leads, and resigns')
    south.abort()
    await remove(office, { prevValue: 'south' })
  }
}
await Promise.all(standing)
