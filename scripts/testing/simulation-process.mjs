// Preloaded in the test processes that run simulations.
import hooks from 'node:async_hooks'
import { writeFileSync } from 'node:fs'
import { constants, setPriority } from 'node:os'

// Simulations use a simulated clock, so they can run on whatever CPU time the other tests leave.
try {
  setPriority(constants.priority.PRIORITY_LOW)
  // On Linux, that priority only applies within the session; the session's autogroup has its own.
  writeFileSync('/proc/self/autogroup', String(constants.priority.PRIORITY_BELOW_NORMAL))
} catch {
  // Other systems have no such file, and some sandboxes forbid both.
}

// `node:test` tracks every promise to attribute uncaught errors to a test. A simulated cluster creates millions of promises and
// may spend half of its time on that, so the hook is disabled here, and an uncaught error exits the process.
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
