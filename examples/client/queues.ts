import { Etcd, Queue } from 'etcd-ts'

async function send(_mail: string, { signal }: { signal: AbortSignal }): Promise<void> {
  signal.throwIfAborted()
  throw new Error('no such address')
}

const etcd = new Etcd('localhost:2379')

const mails = new Queue(etcd.at('/outbox/'), { maxAttempts: 2 })
await mails.add('to nobody')
await mails.add('a reminder', { delaySeconds: 3600 }) // returns the task's ID

const stop = new AbortController()
process.once('SIGTERM', () => stop.abort())
await mails.work(
  async (task) => {
    if (task.attempt === 2) stop.abort() // ends this example
    await send(task.value, { signal: task.signal }) // the task is retried if this throws
  },
  { concurrency: 4, signal: stop.signal },
)
console.log(await mails.count()) // { ready: 0, delayed: 1, held: 0, dead: 1 }

for (const { id, value, reason } of await mails.deadLetters()) {
  console.log(`${value}: ${reason}`) // to nobody: no such address
  await mails.discard(id) // or requeue(id)
}

await etcd.close()
