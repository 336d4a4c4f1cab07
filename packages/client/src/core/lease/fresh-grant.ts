import type { Clock } from '../clock.ts'
import type { Granted } from './kept-lease.ts'

interface LeaseResponse {
  readonly ID: bigint
  readonly TTL: bigint
}

/**
 * Obtains a lease that its owner can rely on. Its TTL counts from the request, so a grant that has waited through an
 * outage would look expired although the lease is new. Such a lease is renewed first.
 *
 * @throws the error of `grant`
 */
export async function freshGrant(
  clock: Clock,
  grant: () => Promise<LeaseResponse>,
  renew: (leaseId: bigint) => Promise<LeaseResponse>,
): Promise<Granted & { readonly leaseId: bigint }> {
  const timed = async (request: () => Promise<LeaseResponse>) => {
    const askedMs = clock.monotonicMs()
    const { ID, TTL } = await request()
    return { leaseId: ID, ttlSeconds: TTL, askedMs }
  }
  const granted = await timed(grant)
  if (clock.monotonicMs() - granted.askedMs < (Number(granted.ttlSeconds) * 1000) / 2) return granted
  // If the renewal fails, the grant still holds, and the keep-alive reports any loss.
  return timed(() => renew(granted.leaseId)).catch(() => granted)
}
