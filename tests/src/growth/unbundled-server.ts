// Runs our server without the bundle's code cache, whose functions have no coverage counters.
import { runServer } from '@etcd-ts/server'

await runServer(process.argv.slice(2), process.env)
