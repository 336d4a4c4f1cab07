/**
 * Sends a snapshot as the chunked body of a POST:
 *
 *     size of the message (8 bytes, big-endian) | raftpb.Message of type MsgSnap | the database, to the end of the body
 *
 * The body has no length, so only the terminating chunk shows that the database is complete. A failed transfer must
 * therefore destroy the connection rather than end the body.
 */
import { type ClientRequest, type IncomingMessage, request as httpRequest } from 'node:http'
import { fieldChunks, raftpb } from '@etcd-ts/api'
import type { DatabaseExport } from '@etcd-ts/backend'
import type { Clock } from '@etcd-ts/platform'
import type { Message } from '@etcd-ts/raft'
import type { Logger } from '../../common/log/index.ts'
import { type LocalIdentity, SNAPSHOT_PATHS, requestHeaders } from './compatibility.ts'
import { Deadline } from './deadline.ts'
import { type DialLimits, type PeerAddress, type PeerTls, dialPeer } from './peer-address.ts'
import { readPostResponse } from './pipeline.ts'
import { CHECKSUM_HEADER, checksumOf } from './snapshot-checksum.ts'

/** Longer than a stream's idle timeout, because the receiver writes to disk as it reads. */
const STALL_TIMEOUT_MS = 60_000
/** Time allowed for the receiver to store the database after the last byte is sent. */
const RESPONSE_TIMEOUT_MS = 10 * 60_000
/** A larger v2 store is sent by reference, because copying it would block the event loop. */
const COPIED_BYTES_MAX = 1024 * 1024
/** The v2 store is written in parts, so that a slow transfer is not taken for a stalled one. */
const WRITE_BYTES_MAX = 1024 * 1024
/** Field numbers of `raftpb.Message.snapshot` and `raftpb.Snapshot.data`. */
const [SNAPSHOT_FIELD, STORE_FIELD] = [9, 1]

export interface SnapshotPostOptions {
  readonly local: LocalIdentity
  readonly address: PeerAddress
  readonly tls: PeerTls | undefined
  readonly limits: DialLimits
  readonly clock: Clock
  readonly logger: Logger
  readonly onRemoved: () => void
  readonly onSent: (sizeBytes: number) => void
  readonly signal: AbortSignal
}

/** Sends a `MsgSnap` and its database, which it always closes. @throws Error if the peer did not accept it */
export async function postSnapshot(
  message: Message,
  database: DatabaseExport,
  options: SnapshotPostOptions,
): Promise<void> {
  const { local, address, tls, limits, clock, signal } = options
  const head = headOf(message)
  const request = httpRequest({
    method: 'POST',
    path: SNAPSHOT_PATHS[database.format],
    headers: {
      Host: address.authority,
      ...requestHeaders(local),
      [CHECKSUM_HEADER]: await checksumOf(head.slice(1)),
      'Content-Type': 'application/octet-stream',
      'Transfer-Encoding': 'chunked',
    },
    createConnection: () => dialPeer(address, tls, limits, clock),
  })
  const deadline = new Deadline(clock, STALL_TIMEOUT_MS, () => request.destroy(new Error('i/o timeout')))
  const onAbort = (): void => void request.destroy(new Error('the transfer was aborted'))
  signal.addEventListener('abort', onAbort, { once: true })
  if (signal.aborted) onAbort()
  const response = responseTo(request)
  const sending = sendBody(request, head, database, deadline, options.onSent)
  try {
    // A response that arrives before the body is complete is a rejection, and aborts the transfer.
    const isSent = await Promise.race([sending.then(() => true), response.then(() => false)])
    deadline.cancel()
    await withDeadline(clock, request, async () => {
      const error = await readPostResponse(await response, message, options)
      if (error !== undefined) throw error
      if (!isSent) throw new Error('the peer responded before the snapshot was fully sent')
    })
  } finally {
    // Aborts any write that is still in flight.
    request.destroy()
    deadline.cancel()
    signal.removeEventListener('abort', onAbort)
    await sending.catch(() => undefined)
    database.close()
  }
}

async function withDeadline(clock: Clock, request: ClientRequest, run: () => Promise<void>): Promise<void> {
  const deadline = new Deadline(clock, RESPONSE_TIMEOUT_MS, () => request.destroy(new Error('i/o timeout')))
  try {
    await run()
  } finally {
    deadline.cancel()
  }
}

function responseTo(request: ClientRequest): Promise<IncomingMessage> {
  const response = new Promise<IncomingMessage>((resolve, reject) => {
    request.once('response', resolve)
    request.on('error', reject)
    request.once('close', () => reject(new Error('the connection was closed')))
  })
  // The same failure also rejects `sendBody`, which may be awaited first. Avoid an unhandled rejection.
  response.catch(() => undefined)
  return response
}

async function sendBody(
  request: ClientRequest,
  head: readonly Uint8Array[],
  database: DatabaseExport,
  deadline: Deadline,
  onSent: (sizeBytes: number) => void,
): Promise<void> {
  for (const part of head) {
    for (let at = 0; at < part.length; at += WRITE_BYTES_MAX) {
      const chunk = part.subarray(at, at + WRITE_BYTES_MAX)
      await write(request, chunk)
      onSent(chunk.length)
      deadline.renew()
    }
  }
  let sizeBytes = 0
  for await (const chunk of database.chunks()) {
    deadline.renew()
    sizeBytes += chunk.length
    if (sizeBytes > (database.sizeBytes ?? Infinity)) break
    await write(request, chunk)
    onSent(chunk.length)
    deadline.renew()
  }
  if (database.sizeBytes !== undefined && sizeBytes !== database.sizeBytes) {
    throw new Error(`database size mismatch: read ${sizeBytes} bytes, expected ${database.sizeBytes}`)
  }
  request.end()
}

/** The size, then the message. A large v2 store goes in a second `snapshot` field, which protobuf merges with the first. */
function headOf(message: Message): Uint8Array[] {
  const { data, metadata } = message.snapshot ?? {}
  const chunks =
    data === undefined || data.length <= COPIED_BYTES_MAX
      ? [raftpb.Message.encode(message)]
      : [
          raftpb.Message.encode({ ...message, snapshot: { metadata } }),
          ...fieldChunks(SNAPSHOT_FIELD, fieldChunks(STORE_FIELD, [data])),
        ]
  const size = Buffer.alloc(8)
  size.writeBigUInt64BE(BigInt(chunks.reduce((sum, { length }) => sum + length, 0)))
  return [size, ...chunks]
}

/** Resolves once the connection has accepted the bytes, so that only one chunk is in memory at a time. */
function write(request: ClientRequest, bytes: Uint8Array): Promise<void> {
  if (bytes.length === 0) return Promise.resolve()
  return new Promise((resolve, reject) => {
    const onClose = (): void => reject(new Error('the connection was closed'))
    if (request.destroyed) {
      onClose()
      return
    }
    request.once('close', onClose)
    request.write(bytes, (error) => {
      request.removeListener('close', onClose)
      if (error instanceof Error) reject(error)
      else resolve()
    })
  })
}
