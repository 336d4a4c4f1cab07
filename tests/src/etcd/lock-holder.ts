/**
 * `node lock-holder.js ENDPOINT NAME TTL` acquires a lock and continuously polls its signal. It prints `locked`, and
 * finally the last time at which it still held the lock, on the machine's monotonic clock.
 */
import { Etcd } from '@etcd-ts/client'

const [endpoint, name, ttl] = process.argv.slice(2)
const etcd = new Etcd(endpoint)
const lock = await etcd.lock(name!, { ttl: Number(ttl) })
process.stdout.write('locked\n')
let ownAt = 0n
const look = (): void => {
  const now = process.hrtime.bigint()
  if (lock.signal.aborted) {
    process.stdout.write(`own until ${ownAt}\n`)
    void etcd.close()
    return
  }
  ownAt = now
  setTimeout(look, 1)
}
look()
