// Publish and subscribe: an application loads its configuration and watches it for changes.
// Run a member (npm start), then: node examples/v2/configuration.mjs
import { changes, get, remove, set, unless } from './keys.mjs'

const directory = '/config/shop'

/** @param {import('./keys.mjs').Node} node */
const nameOf = ({ key }) => key.slice(directory.length + 1)

/**
 * Prints the configuration whenever it changes, until it says that the shop closes.
 * @param {Map<string, string | undefined>} config
 * @param {number} index
 */
async function follow(config, index) {
  for await (const { action, node } of changes(directory, index)) {
    if (action === 'delete') config.delete(nameOf(node))
    else config.set(nameOf(node), node.value)
    console.log(`${action} ${nameOf(node)}:`, Object.fromEntries(config))
    if (config.get('open') === 'no') return
  }
}

async function publish() {
  await set(`${directory}/color`, { value: 'green' })
  await remove(`${directory}/notice`)
  await set(`${directory}/open`, { value: 'no' })
}

await remove(directory, { recursive: true }).catch(unless(100))
await set(`${directory}/color`, { value: 'blue' })
await set(`${directory}/notice`, { value: 'sale' })

// Read the current state, then watch from the next index: no change is missed or seen twice.
const { node, index } = await get(directory, { sorted: true })
const config = new Map((node.nodes ?? []).map((each) => [nameOf(each), each.value]))
console.log('starts with', Object.fromEntries(config))
await Promise.all([follow(config, index + 1), publish()])
