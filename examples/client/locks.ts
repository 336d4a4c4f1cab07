import { Etcd } from 'etcd-ts'

const etcd = new Etcd('localhost:2379')

async function writeReport({ signal }: { signal: AbortSignal }): Promise<string> {
  signal.throwIfAborted()
  return 'all is well'
}

const lock = await etcd.lock('/locks/report')
try {
  const report = await writeReport({ signal: lock.signal }) // aborts before another client can acquire the lock
  await etcd.put('/report', report, { holding: lock }) // rejected if the lock is lost
} finally {
  await lock.unlock()
}

const free = await etcd.tryLock('/locks/report') // undefined if the lock is held
console.log(free !== undefined) // true
await free?.unlock()

await etcd.close()
