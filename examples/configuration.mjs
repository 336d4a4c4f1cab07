// Publish and subscribe: an application loads its configuration and watches it for changes.
// Run a member (npm start), then: node examples/configuration.mjs
import { Etcd, everything } from 'etcd-ts'

const etcd = new Etcd(process.env.ENDPOINT ?? 'localhost:2379')
const shop = etcd.at('config/shop/')
await shop.deleteAll(everything)
await shop.put('color', 'blue')
await shop.put('notice', 'sale')

const config = await shop.live() // a Map that a watch keeps up to date
console.log('starts with', Object.fromEntries(config))
const changes = config.changes()

// A transaction changes both settings atomically: no reader sees the new color with the old notice.
await shop.txn({ do: [{ put: 'color', value: 'green' }, { delete: 'notice' }] })

for await (const { events } of changes) {
  for (const { type, key } of events) console.log(type, key)
  console.log('is now', Object.fromEntries(config))
  break // a real application would keep watching
}

await etcd.close()
