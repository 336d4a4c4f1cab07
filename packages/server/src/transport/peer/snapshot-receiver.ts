import type { IncomingMessage, ServerResponse } from 'node:http'
import { hexId } from '@etcd-ts/api'
import type { ExportFormat } from '@etcd-ts/backend'
import { messageOf } from '@etcd-ts/platform'
import { type Message, MessageType } from '@etcd-ts/raft'
import { SNAPSHOT_BYTES_MAX } from '@etcd-ts/v2store'
import { sendError } from '../../api/http/responses.ts'
import { ChunkReader } from './chunk-reader.ts'
import { headerOf } from './compatibility.ts'
import { ProtocolError, rejectForbidden, checkSender, decodeMessage } from './message-check.ts'
import type { PeerContext, TransportOptions } from './peer-context.ts'
import { CHECKSUM_HEADER, checksumOf } from './snapshot-checksum.ts'
import { requestChunks } from './bodies.ts'

/** How long the connection stays open after an error response. */
const LINGER_MS = 500

/** Receives snapshots from peers, at most one per sender at a time. */
export class SnapshotReceiver {
  readonly #context: PeerContext
  readonly #member: TransportOptions
  readonly #transfers = new Map<bigint, Transfer>()

  constructor(context: PeerContext, member: TransportOptions) {
    this.#context = context
    this.#member = member
  }

  async handle(
    request: IncomingMessage,
    response: ServerResponse,
    senderId: bigint | undefined,
    format: ExportFormat,
  ): Promise<void> {
    const { clock } = this.#context
    const chunks = requestChunks(request, clock)
    // After an error the rest of the body is not read, but closing immediately could lose the response.
    response.once('finish', () => {
      if (response.statusCode !== 204) clock.setTimer(LINGER_MS, () => request.destroy())
    })
    let message: Message
    let rest: Uint8Array
    try {
      ;({ message, rest } = await readHead(chunks, headerOf(request.headers, CHECKSUM_HEADER)))
      checkSender(message)
      if (message.from !== senderId) throw new ProtocolError(`unexpected message from ${hexId(message.from)}`)
    } catch (error) {
      sendError(response, 400, `failed to decode raft message (${messageOf(error)})`)
      return
    }
    if (message.type !== MessageType.MsgSnap || message.snapshot === undefined) {
      sendError(response, 400, 'wrong raft message type')
      return
    }
    if (rejectForbidden(message, message.from, this.#member, response)) return
    if (this.#transfers.has(message.from)) {
      sendError(
        response,
        500,
        'failed to save KV snapshot (another snapshot from this member is in progress)',
      )
      return
    }
    const saved = this.#save(message, format, rest, chunks)
    this.#transfers.set(message.from, { request, saved: saved.catch(() => undefined) })
    try {
      await saved
      response.writeHead(204).end()
    } catch (error) {
      sendError(response, 500, `failed to save KV snapshot (${messageOf(error)})`)
    } finally {
      this.#transfers.delete(message.from)
    }
  }

  forget(id: bigint): void {
    this.#transfers.get(id)?.request.destroy()
  }

  /** Aborts all transfers and resolves once they have been cleaned up. */
  async stop(): Promise<void> {
    const transfers = [...this.#transfers.values()]
    for (const { request } of transfers) request.destroy()
    await Promise.all(transfers.map((transfer) => transfer.saved))
  }

  async #save(
    message: Message,
    format: ExportFormat,
    rest: Uint8Array,
    chunks: AsyncIterable<Uint8Array>,
  ): Promise<void> {
    const { clock, logger } = this.#context
    const metrics = this.#context.metricsOf(message.from)
    const counters = metrics.snapshotsReceived
    const fields = {
      'remote-snapshot-sender-id': hexId(message.from),
      'incoming-snapshot-index': message.snapshot?.metadata.index,
    }
    const startMs = clock.monotonicMs()
    let sizeBytes = 0
    const count = (chunk: Uint8Array): void => {
      sizeBytes += chunk.length
      metrics.receivedBytes += chunk.length
    }
    counters.inFlight++
    logger.info('receiving database snapshot', fields)
    try {
      await this.#member.snapshotInbox.receive(message, counted(rest, chunks, count), format)
      counters.successes++
      counters.seconds.observe((clock.monotonicMs() - startMs) / 1000)
      logger.info('received and saved database snapshot', { ...fields, bytes: sizeBytes })
    } catch (error) {
      counters.failures++
      logger.warn('failed to save incoming database snapshot', { ...fields, error })
      throw error
    } finally {
      counters.inFlight--
    }
  }
}

interface Transfer {
  readonly request: IncomingMessage
  readonly saved: Promise<void>
}

interface Head {
  readonly message: Message
  /** The bytes after the message in its last chunk: the start of the database. */
  readonly rest: Uint8Array
}

/** @param checksum empty if the sender gave none */
async function readHead(chunks: AsyncGenerator<Uint8Array>, checksum: string): Promise<Head> {
  const reader = new ChunkReader()
  let sizeBytes = -1
  for (;;) {
    if (sizeBytes < 0 && reader.need(8)) sizeBytes = reader.takeUint64(SNAPSHOT_BYTES_MAX)
    if (sizeBytes >= 0 && reader.need(sizeBytes)) break
    const chunk = await chunks.next()
    if (chunk.done === true) throw new ProtocolError('unexpected EOF')
    reader.push(chunk.value)
  }
  const end = reader.at + sizeBytes
  const encoded = reader.bytes.subarray(reader.at, end)
  if (checksum !== '' && checksum !== (await checksumOf([encoded]))) throw new ProtocolError('wrong checksum')
  // The message has views into its bytes, and outlives the chunk.
  const message = decodeMessage(reader.isCopy ? encoded : Buffer.from(encoded))
  reader.at = end
  return { message, rest: reader.takeRest() }
}

async function* counted(
  first: Uint8Array,
  chunks: AsyncIterable<Uint8Array>,
  count: (chunk: Uint8Array) => void,
): AsyncGenerator<Uint8Array> {
  if (first.length > 0) {
    count(first)
    yield first
  }
  for await (const chunk of chunks) {
    count(chunk)
    yield chunk
  }
}
