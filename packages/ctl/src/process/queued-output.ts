import { fstatSync } from 'node:fs'
import { StreamSink, errorCode, openSharedOutput, systemClock } from '@etcd-ts/platform'
import { exitByBrokenPipe } from '@etcd-ts/platform/standard-streams'
import type { Io } from './io.ts'

const POLL_MS = 20

export interface Writer {
  write(chunk: string | Uint8Array): void
  flush(): Promise<void>
}

/** Standard output and standard error, for `Io.queueOutput`. */
export function openQueues(io: Io, interrupted: AbortSignal | undefined): [Writer, Writer] {
  const open = (fd: number): Writer => {
    const output = openSharedOutput(fd)
    const write = (bytes: Buffer): number => {
      try {
        return output.write(bytes)
      } catch (error) {
        if (errorCode(error) === 'EPIPE') exitByBrokenPipe()
        throw error
      }
    }
    const sink = new StreamSink({ ...output, write }, systemClock, (lines) =>
      io.err(`Warning: ${lines} lines were dropped, their reader is too slow\n`),
    )
    const flush = async (): Promise<void> => {
      while (!sink.isDrained && interrupted?.aborted !== true) await systemClock.sleep(POLL_MS)
      sink.flush()
    }
    return { write: (chunk) => sink.write(chunk), flush }
  }
  const [out, err] = [fstatSync(1, { bigint: true }), fstatSync(2, { bigint: true })]
  const stdout = open(1)
  // With two queues for one terminal or socket, a line could land in the middle of another.
  return [stdout, out.ino !== 0n && out.ino === err.ino && out.dev === err.dev ? stdout : open(2)]
}
