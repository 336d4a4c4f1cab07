/** The export's worker, which also counts its calls of `PageFile.readAhead`, in the environment data `readsAhead`. */
import { getEnvironmentData } from 'node:worker_threads'
import { PageFile } from '../lmdb/pages.ts'

const count = getEnvironmentData('readsAhead') as Int32Array
// oxlint-disable-next-line typescript/unbound-method -- it is called with its object
const { readAhead } = PageFile.prototype
PageFile.prototype.readAhead = function (span) {
  Atomics.add(count, 0, 1)
  readAhead.call(this, span)
}
await import('../lmdb/export-worker.ts')
