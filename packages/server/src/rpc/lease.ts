import { etcdserverpb } from '@etcd-ts/api'
import type { AuthStore } from '@etcd-ts/auth'
import type { Method, StreamCall, UnaryCall } from '@etcd-ts/grpc'
import type { Lease, Lessor } from '@etcd-ts/lease'
import type { Scheduler, Task } from '@etcd-ts/platform'
import type { Access } from '../auth/access.ts'
import type { TimeToLive } from '../lease/leader-leases.ts'
import { checkLeaseLimit } from '../lease/lease-limit.ts'
import type { LeaseRouter } from '../lease/lease-router.ts'
import { LEASE_GRANT_COST } from '../quota/quota.ts'
import type { SpaceAlarm } from '../quota/space-alarm.ts'
import type { Proposer } from '../raft/proposer.ts'
import type { RaftLoop } from '../raft/raft-loop.ts'
import type { RequestIds } from '../raft/request-id.ts'
import { fullHeader } from './header.ts'
import { type KeepAliveParts, KeepAliveStream } from './keep-alive-stream.ts'
import { finish, statusOf, unary, unaryAsync } from './respond.ts'

/** The parts of a member behind the Lease service. */
export interface LeaseParts extends KeepAliveParts {
  readonly authStore: AuthStore
  readonly access: Access
  readonly leaseRouter: LeaseRouter
  readonly lessor: Lessor
  readonly loop: Pick<RaftLoop, 'term' | 'deadlineMs' | 'catchUp'>
  readonly proposer: Proposer
  readonly requestIds: RequestIds
  readonly spaceAlarm: SpaceAlarm
  readonly scheduler: Scheduler
}

const INT64_MAX = 2n ** 63n - 1n

/** Items in one piece of a long list. */
const ITEMS_PER_PIECE = 1000

/** An answer with a list, which may be very long. @param encode makes a message of a part of the list */
function* withList<Item>(
  head: Uint8Array,
  items: readonly Item[],
  encode: (part: readonly Item[]) => Uint8Array,
): Task<Uint8Array[]> {
  const pieces = [head]
  for (let i = 0; i < items.length; i += ITEMS_PER_PIECE) {
    if (i > 0) yield
    pieces.push(encode(items.slice(i, i + ITEMS_PER_PIECE)))
  }
  return pieces
}

/** Lists all leases. */
function* leases(call: UnaryCall, parts: LeaseParts): Task<Uint8Array[]> {
  const { LeaseLeasesResponse } = etcdserverpb
  const { lessor, access, requesters } = parts
  const requester = requesters.of(call)
  const head = LeaseLeasesResponse.encode({ header: fullHeader(parts) })
  const listed = yield* lessor.listInSteps()
  return yield* withList(head, listed, (part) => {
    for (const { id } of part) access.readLease(requester, id)
    return LeaseLeasesResponse.encode({ leases: part.map(({ id }) => ({ ID: id })) })
  })
}

/**
 * Asks the leader about a lease. One that does not exist has the TTL -1.
 *
 * @param disputed the lease that this member had after the leader's last response
 */
async function lifeOf(
  request: etcdserverpb.LeaseTimeToLiveRequest,
  call: UnaryCall,
  parts: LeaseParts,
  disputed?: Lease,
): Promise<TimeToLive> {
  const { leaseRouter, lessor, loop, store } = parts
  const life = await leaseRouter.timeToLive(request, call)
  if (life !== undefined && life.revision > 0) return life
  // The leader has named no revision, and this member's own may be older than what it has reported.
  await loop.catchUp()
  // It may have been granted since. If the leader denies the same lease twice, their data differs, and the leader decides.
  const own = life === undefined ? lessor.find(request.ID) : undefined
  if (own !== undefined && own !== disputed) return lifeOf(request, call, parts, own)
  return { ID: request.ID, TTL: -1n, grantedTTL: 0n, keys: [], ...life, revision: store.revision }
}

/** Tells how long a lease will live, and which keys it has. */
function* timeToLive(call: UnaryCall, life: TimeToLive, parts: LeaseParts): Task<Uint8Array[]> {
  const { LeaseTimeToLiveResponse } = etcdserverpb
  const { authStore, requesters } = parts
  const requester = requesters.of(call)
  const head = LeaseTimeToLiveResponse.encode({ ...life, keys: [], header: fullHeader(parts, life.revision) })
  return yield* withList(head, life.keys, (names) => {
    const keys = names.map((name) => Buffer.from(name, 'latin1'))
    for (const key of keys) authStore.checkRead(requester, key)
    return LeaseTimeToLiveResponse.encode({ keys })
  })
}

/** The Lease service. */
export function leaseService(parts: LeaseParts): [path: string, method: Method][] {
  const { proposer, requestIds, spaceAlarm, requesters, scheduler } = parts
  const service = etcdserverpb.LeaseService
  const freeId = (): bigint => {
    for (;;) {
      const leaseId = requestIds.full(requestIds.next()) & INT64_MAX
      if (leaseId !== 0n) return leaseId
    }
  }
  const answer = (call: UnaryCall, steps: Task<Uint8Array[]>): void =>
    finish(call, scheduler, steps, (pieces) => {
      if (pieces.length > 2) void call.respondChunks(pieces)
      else call.respond(Buffer.concat(pieces))
    })
  return [
    unaryAsync(service.LeaseGrant, async ({ ID, TTL }, call) => {
      spaceAlarm.checkRoom(LEASE_GRANT_COST)
      checkLeaseLimit(parts.lessor.size)
      const leaseGrant = { ID: ID === 0n ? freeId() : ID, TTL }
      const { result, revision } = await proposer.proposeAndWait<Lease>({ leaseGrant }, requesters.of(call))
      return { header: fullHeader(parts, revision), ID: result.id, TTL: BigInt(result.ttl) }
    }),
    unaryAsync(service.LeaseRevoke, async (leaseRevoke, call) => {
      const { revision } = await proposer.proposeAndWait({ leaseRevoke }, requesters.of(call))
      return { header: fullHeader(parts, revision) }
    }),
    [
      service.LeaseTimeToLive.path,
      unary((call, bytes) => {
        const request = service.LeaseTimeToLive.request.decode(bytes)
        lifeOf(request, call, parts)
          .then((life) => answer(call, timeToLive(call, life, parts)))
          .catch((error: unknown) => call.fail(statusOf(error)))
      }),
    ],
    [
      service.LeaseLeases.path,
      unary((call, bytes) => {
        service.LeaseLeases.request.decode(bytes)
        answer(call, leases(call, parts))
      }),
    ],
    [
      service.LeaseKeepAlive.path,
      { kind: 'stream', handle: (call: StreamCall) => void new KeepAliveStream(call, parts) },
    ],
  ]
}
