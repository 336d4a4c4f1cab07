// `npm start [-- FLAGS]`: installs missing dependencies, builds, and runs a member in this process.
import { createRequire } from 'node:module'
import { setup } from './setup.mjs'

await setup()
const require = createRequire(import.meta.url)
require('../bin/process-name.js').nameProcess('etcd')
const { loadMain } = require('../bin/program.js')
const { runServer } = loadMain('server')
await runServer(process.argv.slice(2), process.env, {
  onReady(addresses, consoleUrl) {
    process.stdout.write(
      `etcd-ts listens on ${addresses.join(', ')}; in another shell, type: bin/etcdctl put greeting hello\n`,
    )
    // On a terminal, the member has just shown the address itself.
    const isShown = process.stdout.isTTY && process.stderr.isTTY
    if (consoleUrl !== undefined && !isShown) process.stdout.write(`In a browser: ${consoleUrl}\n`)
  },
})
