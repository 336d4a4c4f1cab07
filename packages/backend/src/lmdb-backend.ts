import type { Backend } from './backend.ts'
import { BufferedBackend, type BufferedBackendOptions } from './buffered-backend.ts'
import { LmdbStore, type LmdbStoreOptions } from './lmdb-store.ts'

export interface LmdbBackendOptions extends BufferedBackendOptions, LmdbStoreOptions {
  /** The data file. It and its lock file are made if they are missing; their folder must exist. */
  readonly path: string
}

/**
 * Opens a backend in the LMDB file at `path`, and removes the files that an interrupted defragmentation has left beside it.
 *
 * @throws BackendError `bboltFile`, `foreignFile`, `damagedFile` or `noAddressSpace`
 * @see docs/internals/formats/backend.md
 */
export function openLmdbBackend(options: LmdbBackendOptions): Backend {
  return new BufferedBackend(new LmdbStore(options.path, options), options)
}
