import { EtcdError } from '../etcd/errors.ts'
import type { PutOptions } from '../etcd/key-operations.ts'
import type { Store } from '../etcd/store.ts'

/** 128 random bits in hexadecimal. */
export function randomName(): string {
  const parts = crypto.getRandomValues(new Uint32Array(4))
  return Array.from(parts, (part) => part.toString(16).padStart(8, '0')).join('')
}

/** Puts a value exactly once, under a random key. */
export async function putNew<Read, Written>(
  store: Store<Read, Written>,
  value: Written,
  options: Omit<PutOptions, 'ifRevision'>,
  name = randomName(),
): Promise<void> {
  try {
    // The condition makes the put safe to retry after an unknown outcome.
    await store.put(name, value, { ...options, ifRevision: 0 })
  } catch (error) {
    const isOutcomeUnknown = error instanceof EtcdError && error.outcome === 'unknown'
    // No other client uses this key, so if it exists, an earlier attempt succeeded.
    if (!isOutcomeUnknown || !(await store.exists(name).catch(() => false))) throw error
  }
}
