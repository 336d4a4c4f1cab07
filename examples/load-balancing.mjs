// Round-robin load balancing over a table of nodes, while nodes join and leave.
// Run a member (npm start), then: node examples/load-balancing.mjs
import { once } from 'node:events'
import { createServer } from 'node:http'
import { Etcd, Services } from 'etcd-ts'

const etcd = new Etcd(process.env.ENDPOINT ?? 'localhost:2379')
const table = new Services(etcd.at('nodes/'))

/** Starts an HTTP server and registers it in the table until it stops. */
async function startNode(name) {
  const server = createServer((_, response) => response.end(name)).listen(0, '127.0.0.1')
  await once(server, 'listening')
  const entry = await table.register(name, `http://127.0.0.1:${server.address().port}`)
  return async () => {
    await entry.deregister()
    server.close()
    server.closeAllConnections()
  }
}

const stopA = await startNode('a')
const stopB = await startNode('b')

const nodes = await table.discover() // round-robin; see also `weighted` and `leastLoaded`
async function sendRequests() {
  const bodies = []
  for (let i = 0; i < 4; i++) bodies.push(await (await fetch(nodes.pick().value)).text())
  console.log(`${nodes.services.size} nodes respond: ${bodies.join(' ')}`)
}

await sendRequests()
const changes = nodes.services.changes()
const stopC = await startNode('c')
await changes.next()
await sendRequests()
await stopA()
await changes.next()
await sendRequests()

await Promise.all([stopB(), stopC()])
await etcd.close()
