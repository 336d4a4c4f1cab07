import { Etcd, json } from 'etcd-ts'
import { z } from 'zod'

const etcd = new Etcd('localhost:2379')

const Office = z.object({ address: z.object({ city: z.string() }) })
await etcd.put('/offices/north', '{"address":{"city":"Oslo","floor":3}}')

await etcd.at('/offices/', json(Office)).update('north', (office) => {
  const copy = structuredClone(office!)
  copy.address.city = 'Bergen'
  return copy
})
console.log((await etcd.get('/offices/north')).value) // {"address":{"city":"Bergen"}}

const fees = etcd.at('/fees/', json(z.number().transform((cents) => cents / 100)))
await fees.put('yearly', 10_000) // reads as 100 euros

await fees.update('yearly', (euros = 0) => euros + 5) // stores 105, as cents
console.log((await fees.get('yearly')).value) // 1.05

const Pod = z.object({ labels: z.record(z.string(), z.string().toLowerCase()) })
const pods = etcd.at('/pods/', json(Pod))
await pods.put('web', { labels: { tier: 'Front' } })

await pods.update('web', (pod) => {
  console.log(Pod.safeParse(pod).success) // false
  return { labels: { ...pod?.labels, zone: 'a' } }
})

await etcd.close()
