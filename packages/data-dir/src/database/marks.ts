/**
 * What a member knows about its own data, as rows of `meta` that hashes exclude. A mark survives a restart, and is copied with the
 * database that it describes.
 *
 * - `stateInDoubt`: an operator has disarmed the member's CORRUPT alarm, and its data has not been compared with the peers' since.
 * - `stateDiverged`: a majority of the voters has other data.
 */
import type { Backend } from '@etcd-ts/backend'

type Mark = 'stateInDoubt' | 'stateDiverged'

export function setMark(backend: Pick<Backend, 'put'>, mark: Mark): void {
  backend.put('meta', Buffer.from(mark), new Uint8Array(0))
}

export function hasMark(backend: Pick<Backend, 'get'>, mark: Mark): boolean {
  return backend.get('meta', Buffer.from(mark)) !== undefined
}

export function clearMark(backend: Pick<Backend, 'get' | 'delete'>, mark: Mark): void {
  if (hasMark(backend, mark)) backend.delete('meta', Buffer.from(mark))
}
