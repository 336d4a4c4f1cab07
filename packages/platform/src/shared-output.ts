/** Writes to an inherited descriptor without blocking, and without setting O_NONBLOCK, which other processes would share. */
import { closeSync, constants, fstatSync, openSync, write, writeSync } from 'node:fs'
import { Writable } from 'node:stream'
import { setTimeout as sleep } from 'node:timers/promises'
import { isatty } from 'node:tty'
import { getSystemErrorName, promisify } from 'node:util'
import { errorCode } from './disk.ts'
import { callLibcForValue } from './libc.ts'
import { WRITE_RETRY_MS } from './standard-streams.ts'

export const WITHOUT_WAITING = constants.O_WRONLY | constants.O_NONBLOCK | constants.O_NOCTTY
const IS_LINUX = process.platform === 'linux'
const MSG_DONTWAIT = 0x40
const POLLOUT = 4
/** What a pipe has room for when `poll` says that it is writable. */
const PIPE_BUF = IS_LINUX ? 4096 : 512

export interface SharedOutput {
  /** @returns the number of bytes written @throws a system error, with the code EAGAIN if the reader is behind */
  write(bytes: Buffer): number
  /** Leaves the inherited descriptor open. */
  close(): void
}

/** A write to a regular file still waits for the disk. */
export function openSharedOutput(fd: number): SharedOutput {
  let writeSome = (bytes: Buffer): number => writeSync(fd, bytes)
  try {
    const stats = fstatSync(fd)
    if (stats.isSocket() && IS_LINUX) writeSome = (bytes) => send(fd, bytes)
    else if (stats.isSocket() || stats.isFIFO() || isatty(fd)) {
      writeSome = (bytes) => writeIfReady(fd, bytes)
      // A descriptor that is opened again has flags of its own.
      const own = openSync(`/proc/self/fd/${fd}`, WITHOUT_WAITING)
      return { write: (bytes) => writeSync(own, bytes), close: () => closeSync(own) }
    }
  } catch {
    // There is no /proc, or the pipe belongs to another user.
  }
  return { write: writeSome, close: () => undefined }
}

/** A stream that writes immediately what fits, and the rest when the reader has caught up. */
export function sharedOutputStream(fd: number): Writable {
  let output: SharedOutput | undefined
  const writeAll = async (bytes: Buffer): Promise<void> => {
    for (let isBehind = false; bytes.length > 0;) {
      try {
        // A blocked thread would keep the process from exiting, except on Linux (bin/exit.js).
        const written =
          isBehind && IS_LINUX
            ? (await promisify(write)(fd, bytes)).bytesWritten
            : (output ??= openSharedOutput(fd)).write(bytes)
        bytes = bytes.subarray(written)
      } catch (error) {
        if (errorCode(error) !== 'EAGAIN') throw error
        if (isBehind) await sleep(WRITE_RETRY_MS)
        isBehind = true
      }
    }
  }
  const stream = new Writable({
    write: (bytes: Buffer, _encoding, done) => void writeAll(bytes).then(() => done(), done),
  })
  return Object.assign(stream, { fd })
}

function send(fd: number, bytes: Buffer): number {
  const result = tryLibc('send', fd, bytes, BigInt(bytes.length), MSG_DONTWAIT)
  if (result === undefined) return writeSync(fd, bytes)
  if (result.value < 0) throw systemError(getSystemErrorName(-result.errnoCode))
  return result.value
}

/** It blocks if another process fills the pipe between the two calls, or if a terminal has less room than the bytes need. */
function writeIfReady(fd: number, bytes: Buffer): number {
  const request = Buffer.from(Int32Array.of(fd, POLLOUT).buffer)
  if (tryLibc('poll', request, 1n, 0)?.value === 0) throw systemError('EAGAIN')
  return writeSync(fd, bytes.subarray(0, PIPE_BUF))
}

/** @returns undefined if the addon cannot be loaded, which the log must still be able to say */
function tryLibc(
  ...call: Parameters<typeof callLibcForValue>
): ReturnType<typeof callLibcForValue> | undefined {
  try {
    return callLibcForValue(...call)
  } catch {
    return undefined
  }
}

function systemError(code: string): Error {
  return Object.assign(new Error(`write ${code}`), { code })
}
