import { Etcd, everything, json, prefix } from 'etcd-ts'

const etcd = new Etcd('localhost:2379')

await etcd.put('/config/color', 'blue')
await etcd.put('/config/size', 'large')
for await (const { value } of etcd.list(prefix('/config/'))) console.log(value) // blue, large

// A namespace: its keys are relative to the prefix.
const config = etcd.at('/config/')
const [last] = await config.list(everything, { reverse: true, limit: 1 }).all()
console.log(last?.key, await config.count()) // size 2

interface Server {
  readonly url: string
  readonly weight: number
}
const servers = etcd.at('/servers/', json<Server>())
await servers.put('a', { url: 'http://10.0.0.1', weight: 2 })
const { value: server } = await servers.get('a')
console.log(server?.weight) // 2

const { deleted } = await etcd.deleteAll(prefix('/config/'))
console.log(deleted) // 2

await etcd.close()
