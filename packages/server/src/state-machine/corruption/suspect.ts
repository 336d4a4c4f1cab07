/**
 * A persistent marker that this member's state may have diverged. It remains until the state has been compared with
 * the peers', and is excluded from hashes.
 */
import type { Backend } from '@etcd-ts/backend'

const ROW = Buffer.from('stateInDoubt')

export function markSuspect(backend: Pick<Backend, 'put'>): void {
  backend.put('meta', ROW, new Uint8Array(0))
}

export function isSuspect(backend: Pick<Backend, 'get'>): boolean {
  return backend.get('meta', ROW) !== undefined
}

export function clearSuspect(backend: Pick<Backend, 'delete'>): void {
  backend.delete('meta', ROW)
}
