import { Etcd, prefix } from 'etcd-ts'

const etcd = new Etcd('localhost:2379')

const { revision: seen } = await etcd.put('/jobs/1', 'sort')
await etcd.put('/jobs/2', 'print')
await etcd.delete('/jobs/1')

for await (const { events, gap } of etcd.watch(prefix('/jobs/'), { from: seen + 1 })) {
  if (gap) console.log('changes were compacted before they could be read: list the keys again')
  for (const { type, key } of events) console.log(type, key) // put /jobs/2, delete /jobs/1
  if (events.some(({ type }) => type === 'delete')) break // cancels the watch
}

await etcd.close()
