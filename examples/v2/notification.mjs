// Every subscriber receives each message once and in order, even after it has been disconnected.
// Run a member (npm start), then: node examples/v2/notification.mjs
import { add, changes, remove, set, unless } from './keys.mjs'

const channel = '/notifications'

/**
 * Returns all messages, starting at `index`.
 * @param {number} index
 */
async function listen(index) {
  const heard = []
  for await (const { node } of changes(channel, index)) {
    heard.push(node.value)
    if (node.value === 'closing time') break
  }
  return heard
}

await remove(channel, { recursive: true }).catch(unless(100))
const { index } = await set(channel, { dir: true })

const listeners = [listen(index + 1), listen(index + 1)]
// Each message is an in-order key. Its TTL keeps the directory from growing.
for (const value of ['prices have changed', 'new stock', 'closing time'])
  await add(channel, { value, ttl: 60 })
// This subscriber was disconnected. It resumes after the last index that it saw.
listeners.push(listen(index + 1))

for (const [i, heard] of (await Promise.all(listeners)).entries())
  console.log(`${i + 1} heard: ${heard.join(', ')}`)
await remove(channel, { recursive: true })
