// A key-value store with directories. Run a member (npm start), then: node examples/v2/key-value.mjs
import { get, remove, set, unless } from './keys.mjs'

await remove('/settings', { recursive: true }).catch(unless(100))

await set('/settings/color', { value: 'blue' })
const { node } = await get('/settings/color')
console.log(`${node.key} is ${node.value}`)

// Compare-and-swap: the write succeeds only if the key is unchanged.
for (const value of ['green', 'red']) {
  try {
    const { prevNode } = await set('/settings/color', { value, prevValue: 'blue' })
    console.log(`${prevNode?.value} became ${value}`)
  } catch (error) {
    console.log(`not ${value}: ${error.message}`)
  }
}

// A directory with its contents.
await set('/settings/size', { value: 'large' })
const { node: directory } = await get('/settings', { sorted: true })
for (const { key, value } of directory.nodes ?? []) console.log(`${key} = ${value}`)

await remove('/settings', { recursive: true })
console.log(await get('/settings').catch((error) => error.message))
