import { etcdserverpb, etcdts } from '@etcd-ts/api'
import type { Method, ResponseBudget, StreamCall, UnaryCall } from '@etcd-ts/grpc'
import type { Lease, Lessor } from '@etcd-ts/lease'
import type { Scheduler, Task } from '@etcd-ts/platform'
import type { Access } from '../../state-machine/auth/access.ts'
import type { TimeToLive } from '../../state-machine/lease/leader-leases.ts'
import { checkLeaseLimit } from '../../state-machine/lease/lease-limit.ts'
import type { LeaseRouter } from '../../state-machine/lease/lease-router.ts'
import { type RevokeEmptyParts, revokeEmpty } from '../../state-machine/lease/revoke-empty.ts'
import { LEASE_GRANT_COST } from '../../state-machine/quota/quota.ts'
import type { SpaceAlarm } from '../../state-machine/quota/space-alarm.ts'
import type { Proposer } from '../../consensus/raft/proposer.ts'
import type { RaftLoop } from '../../consensus/raft/raft-loop.ts'
import type { RequestIds } from '../../consensus/raft/request-id.ts'
import { fullHeader } from './header.ts'
import { type KeepAliveParts, KeepAliveStream } from './keep-alive-stream.ts'
import { NOT_READING } from './range-responder.ts'
import { failOnRejection, onBehalfOf, statusOf, unary, unaryAsync } from './respond.ts'

export interface LeaseParts extends KeepAliveParts {
  readonly access: Access
  readonly leaseRouter: LeaseRouter
  readonly lessor: Lessor
  readonly loop: Pick<RaftLoop, 'term' | 'deadlineMs' | 'catchUp'> & RevokeEmptyParts['loop']
  readonly proposer: Proposer
  readonly requestIds: RequestIds
  readonly responseBudget: ResponseBudget
  readonly spaceAlarm: SpaceAlarm
  readonly scheduler: Scheduler
}

const INT64_MAX = 2n ** 63n - 1n

const ITEMS_PER_CHUNK = 1000
/** An encoded LeaseStatus, at most. It also covers the tag and length of a key. */
const ITEM_BYTES = 13

/** Encodes a response with a long list in chunks. @param encode encodes a slice of the list as a message */
function* withList<Item>(
  head: Uint8Array,
  items: readonly Item[],
  encode: (part: readonly Item[]) => Uint8Array,
): Task<Uint8Array[]> {
  const chunks = [head]
  for (let i = 0; i < items.length; i += ITEMS_PER_CHUNK) {
    if (i > 0) yield
    chunks.push(encode(items.slice(i, i + ITEMS_PER_CHUNK)))
  }
  return chunks
}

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
 * Queries the leader for a lease's TTL, which is -1 if it does not exist.
 *
 * @param disputed the lease that this member still had after the leader's previous response
 */
async function queryLease(
  request: etcdserverpb.LeaseTimeToLiveRequest,
  call: UnaryCall,
  parts: LeaseParts,
  disputed?: Lease,
): Promise<TimeToLive> {
  const { leaseRouter, lessor, loop, store } = parts
  const ttl = await leaseRouter.timeToLive(request, call)
  if (ttl !== undefined && ttl.revision > 0) {
    // The permissions that are checked must be as recent as the leader's keys.
    if (ttl.keys.length > 0 && ttl.revision > store.revision) await loop.catchUp()
    return ttl
  }
  // The leader reported no revision, and ours may be older than the state that it described.
  await loop.catchUp()
  // The lease may have been granted since, so ask again. If the leader denies the same lease twice, its response
  // stands.
  const own = ttl === undefined ? lessor.find(request.ID) : undefined
  if (own !== undefined && own !== disputed) return queryLease(request, call, parts, own)
  return { ID: request.ID, TTL: -1n, grantedTTL: 0n, keys: [], ...ttl, revision: store.revision }
}

/** Encodes a LeaseTimeToLive response, checking the caller's permission for each key. */
function* timeToLive(call: UnaryCall, ttl: TimeToLive, parts: LeaseParts): Task<Uint8Array[]> {
  const { LeaseTimeToLiveResponse } = etcdserverpb
  const { access, requesters } = parts
  const requester = requesters.of(call)
  const head = LeaseTimeToLiveResponse.encode({ ...ttl, keys: [], header: fullHeader(parts, ttl.revision) })
  return yield* withList(head, ttl.keys, (names) => {
    const keys = names.map((name) => Buffer.from(name, 'latin1'))
    access.readLeaseKeys(requester, keys)
    return LeaseTimeToLiveResponse.encode({ keys })
  })
}

export function leaseService(parts: LeaseParts): [path: string, method: Method][] {
  const { proposer, requestIds, spaceAlarm, requesters, scheduler, activity, responseBudget } = parts
  const service = etcdserverpb.LeaseService
  const freeId = (): bigint => {
    for (;;) {
      const leaseId = requestIds.full(requestIds.next()) & INT64_MAX
      if (leaseId !== 0n) return leaseId
    }
  }
  const respond = async (call: UnaryCall, bytes: number, steps: Task<Uint8Array[]>): Promise<void> => {
    if (!(await responseBudget.reserve(call.reader, bytes))) return call.fail(NOT_READING)
    try {
      const chunks = await scheduler.run(steps, { ...onBehalfOf(call), inline: true })
      if (chunks.length > 2) await call.respondChunks(chunks)
      else call.respond(Buffer.concat(chunks))
    } finally {
      responseBudget.release(call.reader)
    }
  }
  return [
    unaryAsync(service.LeaseGrant, async ({ ID, TTL }, call) => {
      spaceAlarm.checkRoom(LEASE_GRANT_COST)
      checkLeaseLimit(parts.lessor.size)
      const leaseGrant = { ID: ID === 0n ? freeId() : ID, TTL }
      const { result, revision } = await proposer.proposeAndWait<Lease>({ leaseGrant }, requesters.of(call))
      activity.leaseHolders.set(result.id, activity.identityOf(call))
      return { header: fullHeader(parts, revision), ID: result.id, TTL: BigInt(result.ttl) }
    }),
    unaryAsync(service.LeaseRevoke, async (leaseRevoke, call) => {
      const { revision } = await proposer.proposeAndWait({ leaseRevoke }, requesters.of(call))
      return { header: fullHeader(parts, revision) }
    }),
    unaryAsync(etcdts.LeasesService.RevokeEmpty, async (request, call) => ({
      revoked: await revokeEmpty(parts, request.leases, requesters.of(call)),
      header: fullHeader(parts),
    })),
    [
      service.LeaseTimeToLive.path,
      unary((call, bytes) => {
        const request = service.LeaseTimeToLive.request.decode(bytes)
        queryLease(request, call, parts)
          .then((ttl) => {
            const { length } = ttl.keys
            // The list stays in memory while the call waits. The first key stands for all: there may be millions.
            if (responseBudget.isTight) call.hold(length * ITEM_BYTES)
            return respond(
              call,
              length * (ITEM_BYTES + (ttl.keys[0]?.length ?? 0)),
              timeToLive(call, ttl, parts),
            )
          })
          .catch((error: unknown) => call.fail(statusOf(error)))
      }),
    ],
    [
      service.LeaseLeases.path,
      unary((call, bytes) => {
        service.LeaseLeases.request.decode(bytes)
        failOnRejection(call, respond(call, parts.lessor.size * ITEM_BYTES, leases(call, parts)))
      }),
    ],
    [
      service.LeaseKeepAlive.path,
      { kind: 'stream', handle: (call: StreamCall) => void new KeepAliveStream(call, parts) },
    ],
  ]
}
