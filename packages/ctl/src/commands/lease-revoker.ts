/** How `lease prune` revokes leases that it has found without keys. */
import { ApiError, type etcdts } from '@etcd-ts/api'
import type { Client } from '@etcd-ts/client'
import type { Session } from '../connection/session.ts'

/** @returns the IDs of the leases that it has revoked */
export type Revoker = (leases: readonly etcdts.IdleLease[]) => Promise<readonly bigint[]>

/** @param options `isForced` allows plain revocations if no leader can check the leases @throws Error if that is needed */
export async function revokerOf(
  session: Session,
  client: Client,
  { isForced }: { readonly isForced: boolean },
): Promise<Revoker> {
  const leader = await checkingLeader(session, client)
  if (leader) return async (leases) => (await leader.lease.revokeEmpty({ leases }, session)).revoked
  if (!isForced) {
    throw new Error(
      'the leader is unreachable, or runs etcd or etcd-ts 1, so a key that is attached to a lease just before its revocation would be deleted; ' +
        "pass the leader's URL in --endpoints, or add --force to accept that",
    )
  }
  const revoke = async ({ ID }: etcdts.IdleLease): Promise<bigint[]> => {
    try {
      await client.lease.revoke({ ID }, session)
      return [ID]
    } catch (error) {
      if (isGoneOrInUse(error)) return []
      throw error
    }
  }
  return async (leases) => (await Promise.all(leases.map(revoke))).flat()
}

/** Permission is denied for a lease with keys that the user may not read. */
export function isGoneOrInUse(error: unknown): boolean {
  return (
    error instanceof ApiError && (error.reason === 'leaseNotFound' || error.reason === 'permissionDenied')
  )
}

/** A client of the leader, if that has `revokeEmpty`. The advertised URLs come last, because they may lead anywhere. */
async function checkingLeader(session: Session, client: Client): Promise<Client | undefined> {
  const { header, members } = await client.cluster.memberList({}, session)
  const probe = async (url: string): Promise<Client> => {
    const candidate = await session.connect([url], { warns: false })
    const response = await candidate.lease.revokeEmpty({}, session)
    if (response.header?.clusterId !== header?.clusterId) throw new Error(`${url} is in another cluster`)
    return candidate
  }
  const firstOf = (urls: readonly string[]): Promise<Client | undefined> =>
    Promise.any(urls.map(probe)).catch(() => undefined)
  return (await firstOf(session.endpoints)) ?? firstOf(members.flatMap(({ clientURLs }) => clientURLs))
}
