import { Etcd, Queue } from 'etcd-ts'

async function send(_mail: string, { signal }: { signal: AbortSignal }): Promise<void> {
  signal.throwIfAborted()
  throw new Error('no such address')
}

const etcd = new Etcd('localhost:2379')

const mails = new Queue(etcd.at('/outbox/'), { maxAttempts: 2, retryDelaySeconds: (attempt) => 2 ** attempt })
await mails.add('to nobody')

for (let i = 0; i < 2; i++) {
  const task = await mails.take() // the second call waits for two seconds
  try {
    await send(task.value, { signal: task.signal })
    await task.done()
  } catch (reason) {
    await task.release({ reason })
  }
}

for (const { id, value, reason } of await mails.deadLetters()) {
  console.log(`${value}: ${reason}`) // to nobody: no such address
  await mails.discard(id) // or requeue(id)
}

await etcd.close()
