import type { MemberHash } from '@etcd-ts/data-dir'
import { systemClock } from '@etcd-ts/platform'
import { type KeepOptions, RETRY_MS } from './keeping.ts'

/**
 * Requests a member's HashKV. Its duration grows with the database, so there is no timeout as long as the member
 * responds to status requests.
 *
 * @param revision 0 for the latest
 * @throws ApiError, RpcError
 */
export async function hashOfMember(
  options: KeepOptions,
  endpoint: string,
  revision: number,
): Promise<MemberHash> {
  const { client, timeoutMs } = options
  const done = new AbortController()
  const { signal } = done
  const abort = (): void => done.abort()
  const failure = async (): Promise<never> => {
    for (;;) {
      await systemClock.sleep(RETRY_MS, signal)
      signal.throwIfAborted()
      await client.maintenance.status(endpoint, { timeoutMs, signal })
    }
  }
  options.signal.throwIfAborted()
  options.signal.addEventListener('abort', abort)
  try {
    const hashing = client.maintenance.hashKv(endpoint, BigInt(revision), { signal })
    const { header, hash, compactRevision } = await Promise.race([hashing, failure()])
    return { hash, compactRevision, revision: revision || (header?.revision ?? 0) }
  } finally {
    options.signal.removeEventListener('abort', abort)
    abort()
  }
}
