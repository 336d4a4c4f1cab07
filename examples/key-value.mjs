// Values, conditions and prefixes. Run a member (npm start), then: node examples/key-value.mjs
import { ConflictError, Etcd } from 'etcd-ts'

const etcd = new Etcd(process.env.ENDPOINT ?? 'localhost:2379')

const config = etcd.at('config/') // the keys with the prefix config/
await config.put('size', 'large')
await config.put('color', 'blue')
const color = await config.get('color')
console.log(`color is ${color.value} since revision ${color.revision}`)

// Compare-and-swap: the write succeeds only if the key is unchanged.
for (const value of ['green', 'red']) {
  try {
    await config.put('color', value, { ifRevision: color.revision })
    console.log(`changed to ${value}`)
  } catch (error) {
    if (!(error instanceof ConflictError)) throw error
    console.log(`not ${value}: it is ${error.current.value} now`)
  }
}

for await (const { key, value } of config.list()) console.log(`${key} = ${value}`)

await etcd.close()
