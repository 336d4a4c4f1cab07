/**
 * Sends a database: the body of a POST in chunks, without a length.
 *
 *     size of the message (8 bytes, big-endian) | raftpb.Message of type MsgSnap | the database to the end of the body
 *
 * Only the last chunk of the body says that the database is whole, so a body that is incomplete must never end regularly.
 */
import { type ClientRequest, type IncomingMessage, request as httpRequest } from 'node:http'
import { fieldPieces, raftpb } from '@etcd-ts/api'
import type { Clock } from '@etcd-ts/platform'
import type { Message } from '@etcd-ts/raft'
import { type LocalIdentity, requestHeaders } from './compatibility.ts'
import { Deadline } from './deadline.ts'
import { type DialLimits, type PeerAddress, type PeerTls, dialPeer } from './peer-address.ts'
import { readPostResponse } from './pipeline.ts'
import type { SnapshotBody } from '../raft/transport.ts'

/** The receiver writes to its disk while it reads, so it may pause for longer than on a stream. */
const STALL_TIMEOUT_MS = 60_000
/** How long the receiver may take to store the database after its last byte. */
const RESPONSE_TIMEOUT_MS = 10 * 60_000
/** A larger v2 store takes too long to copy. */
const COPIED_BYTES_MAX = 1024 * 1024
/** `snapshot` of raftpb.Message, and `data` of raftpb.Snapshot. */
const [SNAPSHOT_FIELD, STORE_FIELD] = [9, 1]

export interface SnapshotPostOptions {
  readonly local: LocalIdentity
  readonly address: PeerAddress
  readonly tls: PeerTls | undefined
  readonly limits: DialLimits
  readonly clock: Clock
  readonly onRemoved: () => void
  /** Called for all bytes that have been sent. */
  readonly onSent: (sizeBytes: number) => void
  /** Ends the transfer when it aborts. */
  readonly signal: AbortSignal
}

/**
 * Sends a `MsgSnap` and its database to another member.
 *
 * @throws Error when the other member has not taken it; the database is closed in any case
 */
export async function postSnapshot(
  message: Message,
  database: SnapshotBody,
  options: SnapshotPostOptions,
): Promise<void> {
  const { local, address, tls, limits, clock, signal } = options
  const request = httpRequest({
    method: 'POST',
    path: '/raft/snapshot',
    headers: {
      Host: address.authority,
      ...requestHeaders(local),
      'Content-Type': 'application/octet-stream',
      'Transfer-Encoding': 'chunked',
    },
    createConnection: () => dialPeer(address, tls, limits, clock),
  })
  const deadline = new Deadline(clock, STALL_TIMEOUT_MS, () => request.destroy(new Error('i/o timeout')))
  const onAbort = (): void => void request.destroy(new Error('the transfer was given up'))
  signal.addEventListener('abort', onAbort, { once: true })
  if (signal.aborted) onAbort()
  const response = responseTo(request)
  const sending = sendBody(request, message, database, deadline, options.onSent)
  try {
    // An answer that comes before everything is sent reports a failure, and ends the transfer.
    const isSent = await Promise.race([sending.then(() => true), response.then(() => false)])
    deadline.cancel()
    await withDeadline(clock, request, async () => {
      const error = await readPostResponse(await response, local, options.onRemoved)
      if (error !== undefined) throw error
      if (!isSent) throw new Error('an answer came before everything was sent')
    })
  } finally {
    // Ends whatever is still under way.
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
  // Its failure also ends the sending, which may report it first.
  response.catch(() => undefined)
  return response
}

async function sendBody(
  request: ClientRequest,
  message: Message,
  database: SnapshotBody,
  deadline: Deadline,
  onSent: (sizeBytes: number) => void,
): Promise<void> {
  for (const piece of headOf(message)) {
    await write(request, piece)
    onSent(piece.length)
  }
  let sizeBytes = 0
  for await (const chunk of database.chunks()) {
    deadline.renew()
    sizeBytes += chunk.length
    if (sizeBytes > database.sizeBytes) break
    await write(request, chunk)
    onSent(chunk.length)
    deadline.renew()
  }
  if (sizeBytes !== database.sizeBytes) {
    throw new Error(`the database has ${sizeBytes} bytes or more instead of ${database.sizeBytes}`)
  }
  request.end()
}

/** The size of a message, and the message. A large v2 store follows in a second `snapshot`, which protobuf merges with the first. */
function headOf(message: Message): Uint8Array[] {
  const { data, metadata } = message.snapshot ?? {}
  const pieces =
    data === undefined || data.length <= COPIED_BYTES_MAX
      ? [raftpb.Message.encode(message)]
      : [
          raftpb.Message.encode({ ...message, snapshot: { metadata } }),
          ...fieldPieces(SNAPSHOT_FIELD, fieldPieces(STORE_FIELD, [data])),
        ]
  const size = Buffer.alloc(8)
  size.writeBigUInt64BE(BigInt(pieces.reduce((sum, { length }) => sum + length, 0)))
  return [size, ...pieces]
}

/** Resolves when the connection has taken the bytes, so that memory holds one piece at a time. */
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
