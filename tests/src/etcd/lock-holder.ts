/**
 * A process that takes a lock and looks at its signal all the time: `node lock-holder.js ENDPOINT NAME TTL`. It prints `locked`, and
 * in the end the newest moment at which the lock was still its own, on the machine's monotonic clock.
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
