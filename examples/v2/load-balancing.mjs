// Round-robin load balancing over a table of nodes, while nodes join and leave.
// Run a member (npm start), then: node examples/v2/load-balancing.mjs
import { once } from 'node:events'
import { createServer } from 'node:http'
import { changes, get, remove, set, unless } from './keys.mjs'

const table = '/nodes'

/** Starts an HTTP server and registers it in the table until it stops. @param {string} name */
async function startNode(name) {
  const server = createServer((_, response) => response.end(name)).listen(0, '127.0.0.1')
  await once(server, 'listening')
  const { port } = server.address()
  await set(`${table}/${name}`, { value: `http://127.0.0.1:${port}` })
  const stop = async () => {
    await remove(`${table}/${name}`)
    server.close()
    server.closeAllConnections()
  }
  return { stop }
}

/** Picks nodes from the table round-robin. */
class Balancer {
  /** @type {Map<string, string>} */
  #nodes = new Map()
  #picks = 0

  /** Reads the table, then watches it until it is empty. */
  async follow(changed = () => {}) {
    const { node, index } = await get(table, { sorted: true })
    for (const { key, value } of node.nodes ?? []) this.#nodes.set(key, value ?? '')
    changed()
    for await (const { action, node } of changes(table, index + 1)) {
      if (action === 'set') this.#nodes.set(node.key, node.value ?? '')
      else this.#nodes.delete(node.key) // `delete`, or `expire` where nodes have a TTL
      changed()
      if (this.#nodes.size === 0) return
    }
  }

  next() {
    const urls = [...this.#nodes.values()]
    return urls[this.#picks++ % urls.length]
  }

  get size() {
    return this.#nodes.size
  }
}

await remove(table, { recursive: true }).catch(unless(100))
const nodes = [await startNode('a'), await startNode('b')]
const balancer = new Balancer()
let changed = () => {}
const following = balancer.follow(() => changed())

/** Sends four requests once the table has `size` nodes. @param {number} size */
async function sendTo(size) {
  while (balancer.size !== size) await new Promise((resolve) => (changed = () => resolve(undefined)))
  const bodies = []
  for (let i = 0; i < 4; i++) bodies.push(await (await fetch(balancer.next())).text())
  console.log(`${size} nodes respond: ${bodies.join(' ')}`)
}

await sendTo(2)
nodes.push(await startNode('c'))
await sendTo(3)
await nodes[0].stop()
await sendTo(2)
for (const node of nodes.slice(1)) await node.stop()
await following
console.log('the table is empty')
