/** How `lease prune` revokes leases that it has found without keys. */
import { ApiError, type etcdserverpb, type etcdts } from '@etcd-ts/api'
import type { Client } from '@etcd-ts/client'
import { callErrorText } from '../connection/call-error.ts'
import type { Session } from '../connection/session.ts'

/** @returns the IDs of the leases that it has revoked */
export type Revoker = (leases: readonly etcdts.IdleLease[]) => Promise<readonly bigint[]>

/** @param options `isForced` allows plain revocations if no leader can check the leases @throws Error if that is needed, or is set for a proxy */
export async function revokerOf(
  session: Session,
  client: Client,
  { isForced }: { readonly isForced: boolean },
): Promise<Revoker> {
  const list = await client.cluster.memberList({}, session)
  if (isForced && list.members.some(isProxy)) {
    throw new Error(
      "--force is not allowed through a gRPC proxy, whose namespace may hide the keys of a lease; pass a member's URL in --endpoints",
    )
  }
  const leader = await checkingLeader(session, list)
  if (!Array.isArray(leader))
    return async (leases) => (await leader.lease.revokeEmpty({ leases }, session)).revoked
  if (!isForced) {
    throw new Error(
      'the leader is unreachable, or runs etcd or etcd-ts 1, so a key that is attached to a lease just before its revocation would be deleted; ' +
        `pass the leader's URL in --endpoints, or add --force to accept that (${leader.join('; ')})`,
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

/**
 * A client of the leader, if that has `revokeEmpty`, or else why each URL failed. The advertised URLs come last, because they may lead
 * to another cluster.
 */
async function checkingLeader(
  session: Session,
  { header, members }: etcdserverpb.MemberListResponse,
): Promise<Client | string[]> {
  const failures: string[] = []
  const probe = async (url: string): Promise<Client> => {
    try {
      const candidate = await session.connect([url], { warns: false })
      const response = await candidate.lease.revokeEmpty({}, session)
      if (!session.endpoints.includes(url) && response.header?.clusterId !== header?.clusterId)
        throw new Error('it is in another cluster')
      return candidate
    } catch (error) {
      failures.push(`${url}: ${callErrorText(error)}`)
      throw error
    }
  }
  const advertised = members
    .flatMap((member) => (isProxy(member) ? [] : member.clientURLs))
    .filter((url) => !session.endpoints.includes(url))
  return Promise.any(session.endpoints.map(probe))
    .catch(() => Promise.any(advertised.map(probe)))
    .catch(() => failures)
}

/** A gRPC proxy lists itself, without an ID. */
function isProxy({ ID }: etcdserverpb.Member): boolean {
  return ID === 0n
}
