// A console queues jobs for workers, which report progress. If a worker exits or dies, another takes over its job.
// Run a member (npm start), then: node examples/scheduling.mjs
import { Etcd, Queue } from 'etcd-ts'

const etcd = new Etcd(process.env.ENDPOINT ?? 'localhost:2379')

const jobs = new Queue(etcd.at('jobs/'))
const reports = etcd.at('reports/')

async function work(name, { leavesAt } = {}) {
  const job = await jobs.take() // waits for a job
  for (const percent of [0, 50, 100]) {
    if (percent === leavesAt) return job.release()
    await reports.put(job.value, `${name}: ${percent} %`)
  }
  await job.done()
}

// The console watches the reports.
const watch = reports.watch()
await watch.ready
await jobs.add('send-letters')
const working = work('ann', { leavesAt: 100 }).then(() => work('bob'))
for await (const { events } of watch) {
  const [{ key, value }] = events
  console.log(`${key}, ${value}`)
  if (value.endsWith('100 %')) break
}

await working
await etcd.close()
