/**
 * `node lock-writer.js OPTIONS` takes the JSON of the client's options. It holds a lock, and writes a counter under it, each time
 * after its watch has seen the last value. It prints its wall time for each, and exits at any error or gap.
 */
import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import { Etcd, type EtcdOptions } from '@etcd-ts/client'

const etcd = new Etcd(JSON.parse(process.argv[2]!) as EtcdOptions)
const lock = await etcd.lock('lock', { ttl: 10 })
let counter = 0
const { revision } = await etcd.put('counter', '0')
for await (const { events } of etcd.watch('counter', { from: revision })) {
  for (const { value } of events) {
    assert.equal(value, String(counter))
    lock.signal.throwIfAborted()
    process.stdout.write(`${Date.now()}\n`)
    await sleep(100)
    await etcd.put('counter', String(++counter), { holding: lock })
  }
}
