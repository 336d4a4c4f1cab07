// Runs our server with the smallest scheduler slices, so that other requests interleave with every step of a long
// task.
import { runServer } from '@etcd-ts/server'

await runServer(process.argv.slice(2), process.env, {
  scheduler: { sliceMs: 0, inlineRows: 0, rowsPerStep: 1 },
})
