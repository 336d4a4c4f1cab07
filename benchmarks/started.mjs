import { removeBodies } from './loads.mjs'

/** The servers of a benchmark. They are killed and their data is removed when the process exits. */
export const started = []

process.once('exit', () => {
  for (const server of started) {
    server.kill()
    server.remove()
  }
  removeBodies()
})
for (const [signal, number] of [
  ['SIGINT', 2],
  ['SIGTERM', 15],
  ['SIGHUP', 1],
]) {
  process.once(signal, () => process.exit(128 + number))
}
