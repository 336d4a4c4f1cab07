import type { IncomingMessage, ServerResponse } from 'node:http'
import { ApiError, DecodeError, etcdserverpb, leasepb, parseHexId } from '@etcd-ts/api'
import type { Clock, Scheduler, Task } from '@etcd-ts/platform'
import { sendError } from '../../api/http/responses.ts'
import { BodyTooLargeError, readBody } from '../../api/http/whole-body.ts'
import {
  type LeaderLeases,
  RENEW_MANY_PATH,
  RENEW_PATH,
  TERM_HEADER,
  TIME_TO_LIVE_MANY_PATH,
  TIME_TO_LIVE_PATH,
} from '../../state-machine/lease/leader-leases.ts'
import { encodeTimeToLive, encodeTimeToLiveBatch } from '../../state-machine/lease/time-to-live-codec.ts'
import type { Forwarder } from '../../consensus/raft/read-index.ts'
import { headerOf } from './compatibility.ts'

export interface LeaseEndpointsParts {
  readonly leaderLeases: Pick<LeaderLeases, 'renew' | 'renewMany' | 'timeToLive'>
  readonly clock: Clock
  readonly requestTimeoutMs: number
  readonly scheduler: Scheduler
}

const BODY_BYTES_MAX = 64 * 1024

/** Handles one lease request. Resolves to undefined if the lease does not exist. */
type LeaseHandler = (
  parts: LeaseEndpointsParts,
  body: Uint8Array,
  response: ServerResponse,
) => Promise<Uint8Array | Iterable<Uint8Array> | undefined>

const handlers: ReadonlyMap<string, LeaseHandler> = new Map<string, LeaseHandler>([
  [RENEW_PATH, renew],
  [RENEW_MANY_PATH, renewMany],
  [TIME_TO_LIVE_PATH, timeToLive],
  [TIME_TO_LIVE_MANY_PATH, timeToLiveMany],
])

export function isLeasePath(pathname: string): boolean {
  return handlers.has(pathname)
}

/** Serves the lease requests that peers forward to the leader. Request and response bodies are protobuf. */
export async function serveLease(
  parts: LeaseEndpointsParts,
  pathname: string,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  if (request.method !== 'POST') {
    sendError(response, 405, 'Method Not Allowed')
    return
  }
  let body: Buffer
  try {
    body = await readBody(request, BODY_BYTES_MAX)
  } catch (error) {
    if (error instanceof BodyTooLargeError) sendError(response, 413, 'request body too large')
    else sendError(response, 400, 'error reading body')
    return
  }
  try {
    const encoded = await handlers.get(pathname)?.(parts, body, response)
    if (encoded === undefined) {
      sendError(response, 404, 'lease not found')
      return
    }
    response.setHeader('Content-Type', 'application/protobuf')
    if (encoded instanceof Uint8Array) response.end(encoded)
    else await parts.scheduler.run(writeChunks(response, encoded), { priority: 'request' })
  } catch (error) {
    respondWithError(response, error, pathname)
  }
}

function* writeChunks(response: ServerResponse, chunks: Iterable<Uint8Array>): Task<void> {
  for (const chunk of chunks) {
    if (response.destroyed) return
    response.write(chunk)
    yield
  }
  response.end()
}

async function renew(
  { leaderLeases, clock, requestTimeoutMs }: LeaseEndpointsParts,
  body: Uint8Array,
  response: ServerResponse,
) {
  const { ID } = etcdserverpb.LeaseKeepAliveRequest.decode(body)
  const ttl = await new Promise<number>((resolve, reject) => {
    leaderLeases.renew(ID, {
      deadlineMs: clock.monotonicMs() + requestTimeoutMs,
      get ended() {
        return response.destroyed
      },
      renewed: resolve,
      failed: reject,
    })
  })
  return ttl === 0 ? undefined : etcdserverpb.LeaseKeepAliveResponse.encode({ ID, TTL: BigInt(ttl) })
}

async function renewMany(
  { leaderLeases, clock, requestTimeoutMs }: LeaseEndpointsParts,
  body: Uint8Array,
  { req }: ServerResponse,
) {
  const { LeaseCheckpointRequest } = etcdserverpb
  const leaseIds = LeaseCheckpointRequest.decode(body).checkpoints.map(({ ID }) => ID)
  const seconds = await leaderLeases.renewMany(
    leaseIds,
    clock.monotonicMs() + requestTimeoutMs,
    forwarderOf(req),
  )
  const checkpoints = leaseIds.map((ID, i) => ({ ID, remainingTTL: BigInt(seconds[i]!) }))
  return LeaseCheckpointRequest.encode({ checkpoints })
}

/** Undefined unless the request names its sender. The leader then confirms its leadership with a round of heartbeats. */
function forwarderOf({ headers }: IncomingMessage): Forwarder | undefined {
  const memberId = parseHexId(headerOf(headers, 'x-server-from'))
  return memberId === undefined ? undefined : { memberId, term: Number(headerOf(headers, TERM_HEADER)) }
}

async function timeToLive({ leaderLeases, clock, requestTimeoutMs }: LeaseEndpointsParts, body: Uint8Array) {
  const { LeaseTimeToLiveRequest: asked } = leasepb.LeaseInternalRequest.decode(body)
  const request = asked ?? etcdserverpb.LeaseTimeToLiveRequest.create()
  const life = await leaderLeases.timeToLive(request, clock.monotonicMs() + requestTimeoutMs)
  if (life === undefined) return undefined
  return encodeTimeToLive(life)
}

/** The look-ups arrive in one turn, so they share a ReadIndex round. */
async function timeToLiveMany(
  { leaderLeases, clock, requestTimeoutMs }: LeaseEndpointsParts,
  body: Uint8Array,
) {
  const { checkpoints } = etcdserverpb.LeaseCheckpointRequest.decode(body)
  const deadlineMs = clock.monotonicMs() + requestTimeoutMs
  return encodeTimeToLiveBatch(
    await Promise.all(checkpoints.map(({ ID }) => leaderLeases.timeToLive({ ID, keys: false }, deadlineMs))),
  )
}

function respondWithError(response: ServerResponse, error: unknown, pathname: string): void {
  if (error instanceof DecodeError) {
    sendError(response, 400, 'error unmarshalling request')
  } else if (error instanceof ApiError && error.reason === 'notPrimaryLessor') {
    sendError(response, pathname === RENEW_PATH ? 400 : 500, error.message)
  } else if (error instanceof ApiError && error.reason === 'timeout') {
    sendError(response, 408, 'waiting for node to catch up its applied index has timed out')
  } else if (error instanceof ApiError) {
    sendError(response, 400, error.message)
  } else {
    throw error
  }
}
