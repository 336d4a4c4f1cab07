import { fstatSync, write as writeInThread } from 'node:fs'
import {
  type SharedOutput,
  StreamSink,
  errorCode,
  openSharedOutput,
  sharedOutputStream,
  systemClock,
} from '@etcd-ts/platform'
import { exitByBrokenPipe, keepStreamFlags } from '@etcd-ts/platform/standard-streams'
import type { Io } from './io.ts'

const POLL_MS = 20
/** After a signal, the reader gets about a second. */
const LAST_POLLS = 50

type WriteSome = (bytes: Buffer) => number

export interface Writer {
  write(chunk: string | Uint8Array): void
  flush(): Promise<void>
  /** Whether it has dropped something, or still holds it. Only a queue does. */
  hasLost?(): boolean
}

/** Standard output and standard error, for `Io.queueOutput`. */
export function openQueues(io: Io, interrupted: AbortSignal | undefined): [Writer, Writer] {
  // From now on, Node's debug lines must not block either. Other commands write them in turn, so that none lands inside a result.
  if (io.env['NODE_DEBUG']) keepStreamFlags(sharedOutputStream)
  const open = (fd: number): Writer => {
    const output = openSharedOutput(fd)
    let writeInTurn: WriteSome | undefined
    let hasDropped = false
    const write = (bytes: Buffer): number => {
      try {
        return writeInTurn?.(bytes) ?? output.write(bytes)
      } catch (error) {
        if (errorCode(error) === 'EPIPE') exitByBrokenPipe()
        hasDropped ||= errorCode(error) !== 'EAGAIN'
        throw error
      }
    }
    const sink = new StreamSink({ ...output, write }, systemClock, (lines) => {
      hasDropped = true
      io.err(`Warning: ${lines} lines were dropped, their reader is too slow\n`)
    })
    const flush = async (): Promise<void> => {
      // Only now, because the command's work may need every thread of the pool.
      writeInTurn ??= waitingInThread(fd, output)
      while (!sink.isDrained && interrupted?.aborted !== true) await systemClock.sleep(POLL_MS)
      for (let left = LAST_POLLS; left > 0 && !sink.isDrained; left--) await systemClock.sleep(POLL_MS)
    }
    return { write: (chunk) => sink.write(chunk), flush, hasLost: () => hasDropped || !sink.isDrained }
  }
  const [out, err] = [fstatSync(1, { bigint: true }), fstatSync(2, { bigint: true })]
  const stdout = open(1)
  // With two queues for one terminal or socket, a line could land in the middle of another. A file never queues, and each of its
  // descriptors can have its own position.
  const isShared = !out.isFile() && out.ino !== 0n && out.ino === err.ino && out.dev === err.dev
  return [stdout, isShared ? stdout : open(2)]
}

/**
 * A write that does not wait rarely finds room beside another process that does. So after EAGAIN a thread waits for its turn, and a
 * later call, which `StreamSink` makes with the same bytes, returns the result.
 */
function waitingInThread(fd: number, output: SharedOutput): WriteSome {
  let waitingAfter: unknown
  let written = 0
  return (bytes) => {
    if (waitingAfter !== undefined) throw waitingAfter
    try {
      return written > 0 ? written : output.write(bytes)
    } catch (error) {
      // A blocked thread would keep the process from exiting, except on Linux (bin/exit.js).
      if (errorCode(error) !== 'EAGAIN' || process.platform !== 'linux') throw error
      waitingAfter = error
      writeInThread(fd, bytes, (failure, count) => {
        waitingAfter = undefined
        // The next write meets the same failure.
        if (failure === null) written = count
      })
      throw error
    } finally {
      written = 0
    }
  }
}
