/** The Election service. Each candidate is a key attached to a lease, and the oldest key is the leader. */
import { ApiError, v3electionpb } from '@etcd-ts/api'
import {
  Contender,
  RpcError,
  leaderOf,
  observeLeaders,
  proclaim,
  resign,
  type TransportClient,
} from '@etcd-ts/client'
import { type CallContext, Code, type Method, type StreamCall } from '@etcd-ts/grpc'
import { callerGone, statusOf } from '../rpc/respond.ts'
import { denialIn } from '../rpc/watch-denial.ts'
import { type ClientFor, leaseOf, unaryFor, unknown } from './caller.ts'
import { type QueueParts, checkMayLeave, leaveQueue } from './leave-queue.ts'

const { ElectionService } = v3electionpb
/** The status that grpc-go returns when a client half-closes without sending a request. */
const NO_REQUEST = { code: Code.Unknown, message: 'EOF' }

export function electionService(clientFor: ClientFor, parts: QueueParts): [path: string, method: Method][] {
  return [
    unaryFor(clientFor, ElectionService.Campaign, (client, request, call) =>
      campaign(client, request, call, parts),
    ),
    unaryFor(clientFor, ElectionService.Proclaim, async (client, { leader, value }) => {
      const { key, rev, lease } = given(leader)
      return { header: await proclaim(client, { key, rev, lease: await leaseOf(client, lease) }, value) }
    }),
    unaryFor(clientFor, ElectionService.Leader, async (client, { name }) => {
      const { header, kvs } = await leaderOf(client, name)
      return { header, kv: kvs[0] }
    }),
    unaryFor(clientFor, ElectionService.Resign, async (client, { leader }) => {
      return { header: await resign(client, given(leader)) }
    }),
    [ElectionService.Observe.path, { kind: 'stream', handle: (call) => observe(call, clientFor(call)) }],
  ]
}

function given(leader: v3electionpb.LeaderKey | undefined): v3electionpb.LeaderKey {
  if (leader === undefined) throw new ApiError('leaderFieldMissing')
  return leader
}

/**
 * A campaign that is cancelled or fails deletes the candidate's key. A leader that fails to change its value stays. So does
 * a candidate in an outage, as in etcd: it retries at another member, and a late deletion could depose it unnoticed.
 */
async function campaign(
  client: TransportClient,
  request: v3electionpb.CampaignRequest,
  call: CallContext,
  parts: QueueParts,
): Promise<v3electionpb.CampaignResponseInit> {
  const gone = callerGone(call)
  const { name, value } = request
  const lease = await leaseOf(client, request.lease)
  const contender = new Contender(client, name, lease)
  // Not cancellable: the key must exist before the cleanup below can delete it.
  const place = await contender.enter(value)
  const leader = { name, key: contender.key, rev: BigInt(place.createRevision), lease }
  try {
    if (Buffer.compare(place.value, value) !== 0) await proclaim(client, leader, value)
    if (!place.isFirst) {
      await contender.waitForTurn(place, gone)
      checkMayLeave(call, contender, parts)
    }
    if (gone.aborted) throw new ApiError('contextCanceled')
  } catch (error) {
    if (error instanceof ApiError && error.reason === 'sessionExpired')
      throw new ApiError('electionNotLeader')
    if (gone.aborted || !(place.isFirst || isOutage(error)))
      await leaveQueue(call, contender, place.createRevision, parts)
    throw error
  }
  return { header: place.header, leader }
}

function isOutage(error: unknown): boolean {
  if (error instanceof RpcError && denialIn(error.detail) !== undefined) return false
  return (error instanceof ApiError || error instanceof RpcError) && error.code === Code.Unavailable
}

/** Streams every new leader and every proclaimed value until the call is cancelled. */
function observe(call: StreamCall, client: TransportClient): void {
  const gone = callerGone(call)
  const { request, response } = ElectionService.Observe
  let resume = (): void => undefined
  call.onDrain = () => resume()
  gone.addEventListener('abort', () => resume())
  const send = async (name: Uint8Array): Promise<void> => {
    for await (const { header, kvs } of observeLeaders(client, name, { signal: gone })) {
      if (!call.write(response.encode({ header, kv: kvs[0] })) && !gone.aborted)
        await new Promise<void>((resolve) => (resume = resolve))
    }
  }
  call.onHalfClose = () => call.end(NO_REQUEST)
  call.onMessage = (bytes) => {
    call.onMessage = undefined
    call.onHalfClose = undefined
    try {
      send(request.decode(Uint8Array.from(bytes)).name).catch((error: unknown) => call.end(unknown(error)))
    } catch (error) {
      call.end(statusOf(error))
    }
  }
}
