// An exclusive lock: of all clients that create the key with prevExist=false, one succeeds.
// Run a member (npm start), then: node examples/v2/lock.mjs
import { changes, isEnd, remove, set, unless } from './keys.mjs'

const door = '/locks/door'

/**
 * Waits for the lock.
 * @param {string} who
 * @param {() => unknown} [onWait] called when another owner has it
 */
async function lock(who, onWait) {
  for (;;) {
    try {
      // If the owner dies, the lock is free after two seconds. An owner that needs it longer calls keepAlive.
      await set(door, { value: who, prevExist: false, ttl: 2 })
      return
    } catch (error) {
      if (error.code !== 105) throw error
      console.log(`${who} waits: ${error.message}`)
      await onWait?.()
      for await (const change of changes(door, error.index + 1)) if (isEnd(change)) break
    }
  }
}

/** Releases the lock, unless it has expired and has another owner. @param {string} who */
const unlock = (who) => remove(door, { prevValue: who }).catch(unless(100, 101))

await remove(door).catch(unless(100))
await lock('Ada')
console.log('Ada is inside')
await lock('Grace', () => {
  console.log('Ada leaves')
  return unlock('Ada')
})
console.log('Grace is inside, and dies there')
await lock('Barbara')
console.log('Barbara is inside')
await unlock('Barbara')
