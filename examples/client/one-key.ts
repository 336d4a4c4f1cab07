import { ConflictError, Etcd, json } from 'etcd-ts'

const etcd = new Etcd('localhost:2379')

const color = await etcd.get('/color')
console.log(color.value, color.revision) // undefined 0

// Compare-and-swap. Revision 0 means that the key must not exist.
const { revision } = await etcd.put('/color', 'blue', { ifRevision: color.revision })
await etcd.put('/color', 'green', { ifRevision: revision })
try {
  await etcd.put('/color', 'red', { ifRevision: revision })
} catch (error) {
  if (!(error instanceof ConflictError)) throw error
  console.log(error.current.value) // green
}

// Read-modify-write, retried on conflict.
const visits = etcd.at('/visits/', json<number>())
await visits.update('today', (count = 0) => count + 1)

await etcd.put('/visitors/7', 'Ada', { ttl: 60 }) // expires after a minute unless it is put again
const { previous } = await etcd.delete('/color', { previous: true })
console.log(previous.value, await etcd.exists('/color')) // green false

await etcd.close()
