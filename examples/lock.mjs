// A lock, and a write that is fenced by it. Run a member (npm start), then: node examples/lock.mjs
import { Etcd } from 'etcd-ts'

const etcd = new Etcd(process.env.ENDPOINT ?? 'localhost:2379')
await etcd.delete('visits')

async function visit() {
  const lock = await etcd.lock('door') // others wait in a queue
  try {
    const { value = '0' } = await etcd.get('visits')
    const visits = Number(value) + 1
    // A process that was paused for too long may have lost the lock without knowing. Then this write fails.
    await etcd.put('visits', `${visits}`, { holding: lock })
    console.log(`visitor ${visits}`)
  } finally {
    await lock.unlock()
  }
}

await Promise.all([visit(), visit(), visit()])
await etcd.close()
