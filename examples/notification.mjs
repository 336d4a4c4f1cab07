// Every subscriber receives each message once and in order, even after it has been disconnected.
// Run a member (npm start), then: node examples/notification.mjs
import { Etcd, Topic, prefix } from 'etcd-ts'

const etcd = new Etcd(process.env.ENDPOINT ?? 'localhost:2379')
const { revision } = await etcd.deleteAll(prefix('notifications/'))

const topic = new Topic(etcd.at('notifications/'))

/** Returns all messages, starting at revision `from`. */
async function listen(from) {
  const heard = []
  for await (const { value } of topic.read({ from })) {
    heard.push(value)
    if (value === 'closing time') break
  }
  return heard.join(', ')
}

const listeners = [listen(revision + 1), listen(revision + 1)]
for (const message of ['prices have changed', 'new stock', 'closing time']) await topic.publish(message)
listeners.push(listen(revision + 1)) // subscribes late

for (const [i, heard] of (await Promise.all(listeners)).entries()) console.log(`${i + 1} heard: ${heard}`)
await etcd.close()
