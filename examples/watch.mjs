// Watches a prefix: every change, once and in order. Run a member (npm start), then: node examples/watch.mjs
import { Etcd, prefix } from 'etcd-ts'

const etcd = new Etcd(process.env.ENDPOINT ?? 'localhost:2379')

const first = await etcd.put('services/web', '10.0.0.1:80')
await etcd.put('services/web', '10.0.0.2:80')
await etcd.delete('services/web')

// After a restart, resume from the revision after the last one processed.
const watch = etcd.watch(prefix('services/'), { from: first.revision + 1 })
for await (const { revision, events, gap } of watch) {
  if (gap) console.log('these changes have been compacted: read the keys again')
  for (const { key, value } of events) console.log(`revision ${revision}: ${key} ${value ?? 'is gone'}`)
  if (events.some(({ type }) => type === 'delete')) break
}

await etcd.close()
