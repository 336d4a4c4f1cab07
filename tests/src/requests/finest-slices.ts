// Our server with long work cut into slices as small as they can be, so that other requests come in between at every place.
import { runServer } from '@etcd-ts/server'

await runServer(process.argv.slice(2), process.env, {
  scheduler: { sliceMs: 0, inlineRows: 0, rowsPerStep: 1 },
})
