// What a process of the tests begins with in which clusters are simulated.
import hooks from 'node:async_hooks'
import { writeFileSync } from 'node:fs'
import { constants, setPriority } from 'node:os'

// Simulations have a time of their own. They take what the others leave of the processors.
try {
  setPriority(constants.priority.PRIORITY_LOW)
  // On Linux, that priority only counts within the session, which has one of its own.
  writeFileSync('/proc/self/autogroup', String(constants.priority.PRIORITY_BELOW_NORMAL))
} catch {
  // Other systems have no such file, and some sandboxes forbid both.
}

// `node:test` follows every promise, so that it knows to which test an uncaught error belongs. A simulated cluster makes millions of
// promises, and may spend half of its time on this. Here, such an error ends the process.
const { createHook } = hooks
hooks.createHook = () => ({ enable() {}, disable() {} })
await import('node:test')
hooks.createHook = createHook
for (const event of ['uncaughtException', 'unhandledRejection']) {
  process.on(event, (error) => {
    console.error(error)
    process.exit(1)
  })
}
