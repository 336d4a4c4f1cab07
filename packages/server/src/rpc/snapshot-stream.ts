import { createHash } from 'node:crypto'
import { etcdserverpb } from '@etcd-ts/api'
import { Code, type StreamCall } from '@etcd-ts/grpc'
import { type ExportParts, measuredExport } from '../metrics/index.ts'
import { statusOf } from './respond.ts'

/**
 * How much longer this thread rests after each piece than it has worked on it. So a snapshot gets a tenth of its time, and running
 * clients keep the rest, however little there is of it on a busy machine.
 */
const REST_PER_WORK = 9

/**
 * Answers a Snapshot call with the state of this moment: a database file of etcd in pieces, and then its SHA-256. Whoever writes
 * them to a file one after another has what `etcdctl snapshot save` makes.
 *
 * The pieces are made at the pace of the client. Writes continue meanwhile, and are not among them.
 */
export function answerSnapshot(call: StreamCall, parts: ExportParts): void {
  call.onMessage = () => {
    call.onMessage = undefined
    void send(call, parts).catch((error: unknown) => call.end(statusOf(error)))
  }
  call.onHalfClose = () => {
    if (call.onMessage !== undefined) call.end({ code: Code.Unknown, message: 'EOF' })
  }
}

async function send(call: StreamCall, parts: ExportParts): Promise<void> {
  const { clock } = parts
  let wake = (): void => undefined
  call.onDrain = () => wake()
  call.onCancel = () => wake()
  const database = await measuredExport(parts, { givesWay: true, lendsPieces: true })
  try {
    const digest = createHash('sha256')
    let remainingBytes = database.sizeBytes
    // A new message for each piece would be garbage, as large as the file.
    let message = new Uint8Array(0)
    const write = async (blob: Uint8Array): Promise<void> => {
      const answer = { remainingBytes, blob }
      const size = etcdserverpb.SnapshotResponse.encodedSize(answer)
      if (size > message.length) message = new Uint8Array(size)
      etcdserverpb.SnapshotResponse.write(answer, message, 0)
      const hasRoom = call.write(message, 0, size)
      if (!hasRoom && !call.ended) await new Promise<void>((resolve) => (wake = resolve))
    }
    for await (const piece of database.chunks()) {
      if (call.ended) return
      const beganMs = clock.monotonicMs()
      digest.update(piece)
      remainingBytes -= piece.length
      const written = write(piece)
      const workMs = clock.monotonicMs() - beganMs
      await written
      await clock.sleep(REST_PER_WORK * workMs)
    }
    await write(digest.digest())
    call.end()
  } finally {
    database.close()
  }
}
