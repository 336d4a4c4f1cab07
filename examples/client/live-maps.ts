import { Etcd } from 'etcd-ts'

const etcd = new Etcd('localhost:2379')

const settings = etcd.at('/settings/')
const live = await settings.live()
const changes = live.changes()

const { revision } = await settings.put('color', 'blue')
await live.waitForRevision(revision) // the map may lag behind the write
console.log(live.get('color'), live.size) // blue 1

for await (const { events } of changes) {
  for (const { key, value } of events) console.log(key, value) // color blue
  break
}

live.close()
await etcd.close()
