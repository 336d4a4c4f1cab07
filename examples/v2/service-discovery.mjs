// Service discovery: instances register and send heartbeats, and clients see them join and leave.
// Run a member (npm start), then: node examples/v2/service-discovery.mjs
import { changes, get, isEnd, keepAlive, remove, set, unless } from './keys.mjs'

const directory = '/services/web'

/**
 * Keeps a service registered until the signal aborts.
 * @param {string} name
 * @param {string} address
 * @param {AbortSignal} signal
 */
async function register(name, address, signal) {
  const key = `${directory}/${name}`
  // Without a heartbeat the key expires after two seconds. A service that was paused for longer registers again.
  const content = { value: address, ttl: 2 }
  await set(key, content)
  const heartbeats = async () => {
    while (!(await keepAlive(key, content, signal))) await set(key, content)
  }
  void heartbeats()
}

await remove(directory, { recursive: true }).catch(unless(100))
const [web1, web2] = [new AbortController(), new AbortController()]
await register('web1', '10.0.0.1:80', web1.signal)
await register('web2', '10.0.0.2:80', web2.signal)

// Read the current state, then watch from the next index.
const { node, index } = await get(directory, { sorted: true })
const addresses = new Map((node.nodes ?? []).map(({ key, value }) => [key, value]))
console.log([...addresses.values()])

console.log('web2 dies')
web2.abort()
for await (const change of changes(directory, index + 1)) {
  const { key, value } = change.node
  if (isEnd(change)) addresses.delete(key)
  else addresses.set(key, value)
  console.log(`${change.action} ${key}:`, [...addresses.values()])
  if (addresses.size === 0) break
  console.log('web1 signs off')
  web1.abort()
  await remove(`${directory}/web1`)
}
