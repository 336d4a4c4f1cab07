import { DecodeError, authpb, etcdserverpb } from '@etcd-ts/api'
import { type AuthStore, hasKeys } from '@etcd-ts/auth'
import { type Entry, EntryType, type Message } from '@etcd-ts/raft'
import type { Cluster } from '../../consensus/membership/cluster.ts'
import type { PeerReleases } from '../../consensus/membership/peer-releases.ts'
import type { ProposalReviewer } from '../../consensus/raft/driven-parts.ts'
import type { ProposedRequest } from '../../consensus/raft/proposer.ts'

export interface GrantsParts {
  readonly memberId: bigint
  readonly authStore: Pick<AuthStore, 'findRole'>
  readonly cluster: Pick<Cluster, 'othersThan' | 'rules'>
  readonly peerReleases: Pick<PeerReleases, 'releaseOf'>
}

const { InternalRaftRequest } = etcdserverpb
const { READWRITE } = authpb.PermissionType

/** Up to this length, Go's `sort.Sort` is an insertion sort, which is stable. */
const STABLE_LENGTH_MAX = 12
/** Fields are written in the order of their numbers, so entries that change the auth store begin with the header, 100. */
const HEADER_TAG = [0xa2, 0x06] as const

/**
 * Makes every member apply `RoleGrantPermission` alike.
 *
 * etcd replaces a permission only if it is the role's first with that start key, and otherwise keeps both. Which one is first
 * depends on an unstable sort, and so on the Go release. Apply cannot follow it, because stored logs were applied
 * with a stable sort, and must replay to the same state. Instead, such a grant follows a revocation of its range, which leaves
 * nothing to replace. The revocation has no effect if the role does not have the range.
 *
 * That moves the permission behind the others with its start key, where no later grant replaces it. So a grant that takes
 * access away from such a permission follows a revocation too, whatever the members run.
 */
export class Grants implements ProposalReviewer {
  readonly #parts: GrantsParts

  constructor(parts: GrantsParts) {
    this.#parts = parts
  }

  /** The request that must precede a grant in the log, if any. */
  revocationFor({ name, perm }: etcdserverpb.AuthRoleGrantPermissionRequest): ProposedRequest | undefined {
    if (perm === undefined || !this.#needsRevocation(name, perm)) return undefined
    // A grant that fails must revoke nothing. etcd 3.4 accepts an empty range.
    if (!hasKeys(perm) && this.#parts.cluster.rules.checksPermissionRanges) return undefined
    return { authRoleRevokePermission: { role: name, key: perm.key, rangeEnd: perm.rangeEnd } }
  }

  #needsRevocation(role: string, { permType, key, rangeEnd }: authpb.Permission): boolean {
    const { memberId, authStore, cluster, peerReleases } = this.#parts
    const granted = authStore.findRole(role)?.keyPermission ?? []
    const tied = granted.filter((other) => Buffer.compare(other.key, key) === 0)
    const isSameRange = (other: authpb.Permission): boolean => Buffer.compare(other.rangeEnd, rangeEnd) === 0
    const earlier = tied.filter(isSameRange)
    const survivesGrant = earlier.some((other) => other !== tied[0])
    if (survivesGrant && permType !== READWRITE && earlier.some((other) => other.permType !== permType))
      return true
    const isTied = tied.length > 1 && earlier.length > 0
    const isMixed = cluster
      .othersThan(memberId)
      .some(({ id }) => peerReleases.releaseOf(id)?.isEtcdTs !== true)
    // An etcd member may join later, and replay the log.
    if (!isMixed) return isTied && granted.length > STABLE_LENGTH_MAX
    // Tools apply unchanged roles again. Their users must not be denied meanwhile, and the permission should keep its place.
    const isUnchanged = !survivesGrant && earlier[0]?.permType === permType
    if (isUnchanged && (!isTied || granted.length <= STABLE_LENGTH_MAX)) return false
    // The role may have been larger, and other grants may be in flight. Only READWRITE permits the same whatever it replaces.
    return isTied || permType !== READWRITE
  }

  /** Inserts the revocations that a peer has not proposed itself. */
  intercept(message: Message): boolean {
    if (!message.entries.some(beginsWithHeader)) return false
    message.entries = message.entries.flatMap((entry, i, entries) => {
      const data = this.#revocationBefore(entry)
      const previous = entries[i - 1]?.data
      if (data === undefined || (previous !== undefined && Buffer.compare(previous, data) === 0)) return entry
      return [{ ...entry, data }, entry]
    })
    return false
  }

  #revocationBefore(entry: Entry): Uint8Array | undefined {
    if (!beginsWithHeader(entry)) return undefined
    try {
      const { header, authRoleGrantPermission: grant } = InternalRaftRequest.decode(entry.data!)
      const revocation = grant && this.revocationFor(grant)
      return revocation && InternalRaftRequest.encode({ ...revocation, header: { ...header, ID: 0n } })
    } catch (error) {
      if (error instanceof DecodeError) return undefined
      throw error
    }
  }
}

function beginsWithHeader({ type, data }: Entry): boolean {
  return type === EntryType.EntryNormal && data?.[0] === HEADER_TAG[0] && data[1] === HEADER_TAG[1]
}
