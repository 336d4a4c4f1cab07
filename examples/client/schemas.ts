import { type Codec, Etcd, json, text } from 'etcd-ts'
import { z } from 'zod'

const etcd = new Etcd('localhost:2379')

const User = z.looseObject({ name: z.string(), address: z.looseObject({ city: z.string() }) })
const users = etcd.at('/users/', json(User))

await users.put('ada', { name: 'Ada', address: { city: 'London' } })
const { value: ada } = await users.get('ada')
console.log(ada?.address.city) // London

// A newer version of the program has added `floor`.
await etcd.put('/users/bob', '{"name":"Bob","address":{"city":"Oslo","floor":3}}')

await users.update('bob', (user) => {
  const copy = structuredClone(user!) // or User.parse(user)
  copy.address.city = 'Bergen'
  return copy
})
console.log((await users.get('bob')).value?.address) // { city: 'Bergen', floor: 3 }

const euros: Codec<number> = {
  decode: (bytes) => Number(text.decode(bytes)) / 100,
  encode: (amount) => text.encode(String(Math.round(amount * 100))),
}
const prices = etcd.at('/prices/', euros)

await prices.put('lamp', 100)
await prices.update('lamp', (price = 0) => price + 5)
console.log((await prices.get('lamp')).value) // 105
console.log((await etcd.get('/prices/lamp')).value) // 10500

await etcd.close()
