// A console assigns jobs to workers, which report progress. If a worker dies, its job is reassigned.
// Run a member (npm start), then: node examples/v2/scheduling.mjs
import { changes, get, remove, set, unless } from './keys.mjs'

const TTL = 2 // seconds without a report after which a worker counts as dead

/**
 * Runs the jobs that the console assigns.
 * @param {string} name
 * @param {{ diesAt?: number }} [fate]
 */
async function work(name, { diesAt } = {}) {
  const { index } = await get('/jobs/todo')
  for await (const { action, node } of changes(`/jobs/todo/${name}`, index + 1)) {
    if (action !== 'set') return
    const job = node.value
    for (const percent of [0, 50, 100]) {
      if (percent === diesAt) return
      // An unfinished report expires after two seconds, unless a newer one replaces it.
      const life = percent < 100 ? { ttl: TTL } : {}
      await set(`/jobs/reports/${job}`, { value: `${name}: ${percent} %`, ...life })
    }
  }
}

await remove('/jobs', { recursive: true }).catch(unless(100))
await set('/jobs/todo', { dir: true })
const { index } = await set('/jobs/reports', { dir: true })
const working = [work('ann', { diesAt: 100 }), work('bob')]

// The console assigns the job and watches the reports.
await set('/jobs/todo/ann', { value: 'send-letters' })
for await (const { action, node } of changes('/jobs/reports', index + 1)) {
  if (action === 'expire') {
    console.log('ann is silent: the job goes to bob')
    await set('/jobs/todo/bob', { value: 'send-letters' })
    continue
  }
  console.log(node.value)
  if (node.value?.endsWith('100 %')) break
}
await remove('/jobs/todo', { recursive: true })
await Promise.all(working)
