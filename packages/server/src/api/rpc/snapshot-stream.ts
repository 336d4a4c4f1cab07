import { createHash } from 'node:crypto'
import { ApiError, etcdserverpb } from '@etcd-ts/api'
import type { Backend, BboltExport } from '@etcd-ts/backend'
import { holdsV2Data } from '@etcd-ts/data-dir'
import { Code, GrpcError, type Method, type StreamCall } from '@etcd-ts/grpc'
import { type Scheduler, endLoan } from '@etcd-ts/platform'
import type { StorageVersion } from '../../consensus/membership/storage-version.ts'
import { rulesAt } from '../../common/compat/rules.ts'
import { type ExportParts, measuredExport } from '../../common/metrics/index.ts'
import type { DiskGuard } from '../../state-machine/quota/disk-guard.ts'
import { callerGone, statusOf } from './respond.ts'
import { type BackupAccessParts, checkBackupAccess, v2SectionOf } from './v2-backup.ts'
import { Slots } from '../../common/slots.ts'

/**
 * On a busy member, a backup rests this many times as long as the main thread works on it. The export thread, the kernel and a client
 * on the same host together spend several times as much on each chunk.
 */
const REST_PER_WORK = 16
/**
 * Further downloads wait for a slot. Each holds a thread with its buffers and a read transaction, so enough concurrent
 * ones would exhaust the member's memory.
 */
const SNAPSHOTS_MAX = 4
/**
 * A client that reads nothing for this long loses its slot to a waiting one. A few hung downloads would otherwise block
 * all further backups.
 */
const STALL_MS = 30_000

type Dependencies = ExportParts &
  BackupAccessParts & {
    readonly backend: Pick<Backend, 'exportBbolt'>
    readonly scheduler: Scheduler
    readonly diskGuard: Pick<DiskGuard, 'checkWritable' | 'unlessWaiting'>
    readonly storageVersion: Pick<StorageVersion, 'current'>
    readonly applier: { readonly replayIndex: number }
    readonly loop: { readonly appliedIndex: number }
  }

/**
 * The Snapshot method: the current state as a bbolt file, in chunks, followed by any v2 data and the SHA-256. Concatenated, the blobs are the
 * file that `etcdctl snapshot save` writes. Concurrent writes continue and are not included.
 *
 * The export thread encodes chunks only as they are consumed, so the rests of this loop throttle it as well.
 */
export function snapshotMethod(parts: Dependencies): Method {
  const slots = new Slots(SNAPSHOTS_MAX)
  const handle = (call: StreamCall): void => {
    call.onMessage = () => {
      call.onMessage = undefined
      const gone = callerGone(call)
      checkBackupAccess(call, parts)
        .then(() => slots.run(() => send(call, gone, slots, parts), gone))
        .catch((error: unknown) => call.end(statusOf(error)))
    }
    call.onHalfClose = () => {
      if (call.onMessage !== undefined) call.end({ code: Code.Unknown, message: 'EOF' })
    }
  }
  return { kind: 'stream', handle }
}

/** An export begins with a commit, for which a client without a deadline would wait as long as the disk is full. */
async function startExport(parts: Dependencies): Promise<BboltExport> {
  parts.diskGuard.checkWritable('data')
  const exporting = measuredExport(parts, parts.backend.exportBbolt({ lendsChunks: true }))
  try {
    return await parts.diskGuard.unlessWaiting(exporting)
  } catch (error) {
    exporting.then(
      (late) => late.close(),
      () => undefined, // the call has failed already
    )
    throw error
  }
}

async function send(call: StreamCall, gone: AbortSignal, slots: Slots, parts: Dependencies): Promise<void> {
  const { clock, scheduler, loop, storageVersion } = parts
  // As in etcd, this is the version that the file records.
  const version = rulesAt(storageVersion.current).recordsStorageVersion ? storageVersion.current : ''
  let wake = (_isStalled: boolean): void => undefined
  call.onDrain = () => wake(false)
  gone.addEventListener('abort', () => wake(false))
  const drained = async (): Promise<void> => {
    while (!call.ended) {
      const timer = clock.setTimer(STALL_MS, () => wake(true))
      const isStalled = await new Promise<boolean>((resolve) => (wake = resolve))
      timer.cancel()
      if (!isStalled) return
      if (slots.hasWaiters)
        throw new GrpcError(
          Code.ResourceExhausted,
          'the client does not read its snapshot, and others are waiting',
        )
    }
  }
  // Until a restarted member has replayed its log, its v2 store is behind its database.
  if (loop.appliedIndex < parts.applier.replayIndex) throw new ApiError('notCapable')
  const { v2 } = parts.cluster
  // Both capture their state synchronously, so they are of the same log entry.
  const image = holdsV2Data(v2) ? v2.image() : undefined
  const database = await startExport(parts)
  try {
    // The exported state can be much newer than the one that admitted the stream.
    await checkBackupAccess(call, parts)
    const section = image && (await v2SectionOf(image, call, scheduler))
    async function* chunks(): AsyncGenerator<Uint8Array> {
      yield* database.chunks()
      yield* section?.chunks ?? []
    }
    const digest = createHash('sha256')
    let remainingBytes = database.sizeBytes + (section?.sizeBytes ?? 0)
    // Reused: a new buffer per chunk would produce as much garbage as the file is large.
    let message = new Uint8Array(0)
    const write = async (blob: Uint8Array): Promise<void> => {
      const response = { remainingBytes, blob, version }
      const size = etcdserverpb.SnapshotResponse.encodedSize(response)
      if (size > message.length) message = new Uint8Array(size)
      etcdserverpb.SnapshotResponse.write(response, message, 0)
      const hasRoom = call.write(message, 0, size)
      endLoan(message)
      if (!hasRoom) await drained()
    }
    let { appliedIndex } = loop
    for await (const chunk of chunks()) {
      if (call.ended) return
      const startedMs = clock.monotonicMs()
      digest.update(chunk)
      remainingBytes -= chunk.length
      const written = write(chunk)
      const workMs = clock.monotonicMs() - startedMs
      await written
      const applied = loop.appliedIndex - appliedIndex
      appliedIndex += applied
      await scheduler.rest(REST_PER_WORK * workMs, { requests: applied, msPerBatch: 1 })
    }
    await write(digest.digest())
    call.end()
  } finally {
    database.close()
  }
}
