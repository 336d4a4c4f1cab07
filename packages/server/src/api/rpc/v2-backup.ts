/** The v2 store's part in snapshots and continuous backups. */
import { etcdts } from '@etcd-ts/api'
import { type AuthStore, type Passwords, ROOT } from '@etcd-ts/auth'
import { frameV2Section, holdsV2Data } from '@etcd-ts/data-dir'
import { type CallContext, Code, GrpcError, type Method, type StreamCall } from '@etcd-ts/grpc'
import type { Scheduler, Task } from '@etcd-ts/platform'
import { type V2Image, changeLines } from '@etcd-ts/v2store'
import type { ServerConfig } from '../../common/config/index.ts'
import type { Cluster } from '../../consensus/membership/cluster.ts'
import { commonNameOf } from '../../state-machine/auth/common-name.ts'
import { parseBasic } from '../../state-machine/auth/http-requester.ts'
import type { Requesters } from '../../state-machine/auth/requesters.ts'
import type { RaftLoop } from '../../consensus/raft/raft-loop.ts'
import { type HeaderSource, fullHeader } from './header.ts'
import { callerGone, onBehalfOf, statusOf } from './respond.ts'

/** Far below the message limit of any gRPC client. */
const BLOB_BYTES = 64 * 1024
const NEEDS_V2_ROOT =
  'etcdserver: permission denied: a backup includes the v2 keys, which v2 authentication protects; pass the name and password of a v2 user with the role root (--user of the etcdctl of etcd-ts 2; a proxy of etcd or etcd-ts 1 drops them), or enable v3 authentication'

/** The users of the v2 API. */
export interface V2Users {
  readonly isEnabled: boolean
  readonly passwords: Pick<Passwords, 'check'>
  user(name: string): { readonly passwordHash: string; readonly roles: readonly string[] | null } | undefined
}

export interface BackupAccessParts {
  readonly authStore: Pick<AuthStore, 'isEnabled' | 'checkRoot'>
  readonly requesters: Pick<Requesters, 'of'>
  readonly v2Users: V2Users
  readonly cluster: Pick<Cluster, 'v2'>
  readonly config: { readonly clientTls: Pick<ServerConfig['clientTls'], 'clientCertAuth'> }
}

/**
 * A backup has all data, so it needs v3's root. While only v2's authentication is enabled, it needs v2's root instead.
 *
 * @throws ApiError, GrpcError
 */
export async function checkBackupAccess(call: CallContext, parts: BackupAccessParts): Promise<void> {
  const { authStore, requesters, v2Users, cluster, config } = parts
  authStore.checkRoot(requesters.of(call))
  if (authStore.isEnabled || !cluster.v2.uncounted(() => v2Users.isEnabled)) return
  // Our client has a key of its own, because etcd would take the standard one for a token.
  const basic = parseBasic(call.metadata.get('v2-authorization') ?? call.metadata.get('authorization') ?? '')
  const name = basic?.name ?? (config.clientTls.clientCertAuth ? commonNameOf(call.socket) : '')
  const user = cluster.v2.uncounted(() => v2Users.user(name))
  const client = { address: call.socket?.remoteAddress ?? '', isWaiting: () => !call.ended }
  const isAuthentic =
    basic === undefined || (await v2Users.passwords.check(basic.password, user?.passwordHash, client))
  if (!isAuthentic || user?.roles?.includes(ROOT) !== true)
    throw new GrpcError(Code.PermissionDenied, NEEDS_V2_ROOT)
}

export interface V2Section {
  readonly sizeBytes: number
  readonly chunks: AsyncIterable<Uint8Array>
}

/** Encodes the store twice, to measure it and to send it, so that it is never in memory as a whole. */
export async function v2SectionOf(
  image: V2Image,
  call: CallContext,
  scheduler: Scheduler,
): Promise<V2Section> {
  let jsonBytes = 0
  for await (const { length } of blobsOf(image.chunks(), call, scheduler)) jsonBytes += length
  const { head, padding } = frameV2Section(image.index, jsonBytes)
  async function* chunks(): AsyncGenerator<Uint8Array> {
    yield head
    yield* blobsOf(image.chunks(), call, scheduler)
    yield padding
  }
  return { sizeBytes: head.length + jsonBytes + padding.length, chunks: chunks() }
}

/** Converts lazily produced texts to UTF-8, in time slices. */
async function* blobsOf(
  texts: Iterator<string>,
  call: CallContext,
  scheduler: Scheduler,
): AsyncGenerator<Uint8Array> {
  function* next(): Task<Buffer> {
    let text = ''
    while (text.length < BLOB_BYTES) {
      yield
      const step = texts.next()
      if (step.done === true) break
      text += step.value
    }
    return Buffer.from(text)
  }
  for (let bytes; (bytes = await scheduler.run(next(), onBehalfOf(call))).length > 0;)
    for (let at = 0; at < bytes.length; at += 2 * BLOB_BYTES) yield bytes.subarray(at, at + 2 * BLOB_BYTES)
}

type V2ChangesParts = BackupAccessParts &
  HeaderSource & {
    readonly loop: Pick<RaftLoop, 'catchUp'>
    readonly scheduler: Scheduler
  }

export function v2ChangesMethod(parts: V2ChangesParts): [path: string, method: Method] {
  const handle = (call: StreamCall): void => {
    call.onMessage = (request) => {
      call.onMessage = undefined
      sendChanges(call, request, parts).catch((error: unknown) => call.end(statusOf(error)))
    }
    call.onHalfClose = () => {
      if (call.onMessage !== undefined) call.end({ code: Code.Unknown, message: 'EOF' })
    }
  }
  return [etcdts.BackupService.V2Changes.path, { kind: 'stream', handle }]
}

async function sendChanges(call: StreamCall, request: Uint8Array, parts: V2ChangesParts): Promise<void> {
  const { afterIndex, whole } = etcdts.V2ChangesRequest.decode(request)
  await parts.loop.catchUp()
  const { v2 } = parts.cluster
  const { index } = v2
  const isUnused = afterIndex === 0 && !holdsV2Data(v2)
  const events = whole ? undefined : isUnused ? [] : v2.eventsAfter(afterIndex)
  const texts = events === undefined ? v2.image().chunks() : changeLines(events)
  const fields = { header: fullHeader(parts), afterIndex: events === undefined ? 0 : afterIndex, index }
  await checkBackupAccess(call, parts)
  if (!isUnused) v2.keepEventsAfter(events === undefined ? index : afterIndex)
  let wake = (): void => undefined
  call.onDrain = () => wake()
  callerGone(call).addEventListener('abort', () => wake())
  for await (const blob of blobsOf(texts, call, parts.scheduler)) {
    const hasRoom = call.write(etcdts.V2ChangesResponse.encode({ ...fields, blob }))
    if (!hasRoom && !call.ended) await new Promise<void>((resolve) => (wake = resolve))
  }
  call.end()
}
