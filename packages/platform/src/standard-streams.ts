/**
 * Node makes a pipe or socket non-blocking when it creates `process.stdin`, `stdout` or `stderr`, which even a worker thread or a
 * closing socket causes. Other processes share that flag, and their writes then fail with EAGAIN whenever the reader is behind.
 * A separate entry point, like `error-texts.ts`.
 */
import { constants, fstatSync, readFileSync, writeSync } from 'node:fs'
import { type Readable, Writable } from 'node:stream'

type Input = Readable & { readonly _handle?: { setBlocking(isBlocking: boolean): void } }

/** A descriptor can also become non-blocking later, through another process. A write to a full one is retried at this interval. */
export const WRITE_RETRY_MS = 2

/**
 * Makes the standard streams of `process` leave the flags of their descriptors alone. Only for the program that owns the process.
 *
 * @param openOutput creates the stream for a blocking pipe or socket. By default, its writes block the thread.
 */
export function keepStreamFlags(openOutput: (fd: number) => Writable = blockingStream): void {
  replace('stdout', 1, () => openOutput(1))
  replace('stderr', 2, () => openOutput(2))
  replace('stdin', 0, (ofNode) => blockingInput(ofNode() as Input))
}

/** Exits as a Go program does when the reader of its output is gone: by SIGPIPE, which Node ignores. */
export function exitByBrokenPipe(): never {
  const ignore = (): void => undefined
  // Removing the last listener restores the kernel's action. Windows and PID 1 keep the exit code.
  if (process.platform !== 'win32')
    process.once('exit', () =>
      process.on('SIGPIPE', ignore).off('SIGPIPE', ignore).kill(process.pid, 'SIGPIPE'),
    )
  process.exit(1)
}

function replace(name: string, fd: number, open: (ofNode: () => unknown) => unknown): void {
  const original = Object.getOwnPropertyDescriptor(process, name)!
  const ofNode = (): unknown => original.get?.call(process) ?? original.value
  let stream: unknown
  Object.defineProperty(process, name, { get: () => (stream ??= isAtRisk(fd) ? open(ofNode) : ofNode()) })
}

/** Whether Node would change the flags. It leaves those of a file alone, and opens a terminal again. */
function isAtRisk(fd: number): boolean {
  if (process.platform === 'win32') return false
  const stats = fstatSync(fd)
  if (!stats.isFIFO() && !stats.isSocket()) return false
  // Any closing socket asks for standard error. Node would set the flag again, which another process may have just cleared.
  if (fd === 2) return !hasNodeStream(fd)
  try {
    const [, flags] = /^flags:\s+(\d+)/m.exec(readFileSync(`/proc/self/fdinfo/${fd}`, 'latin1'))!
    return (parseInt(flags!, 8) & constants.O_NONBLOCK) === 0
  } catch {
    // Without /proc, assume the usual mode.
    return !hasNodeStream(fd)
  }
}

/** Whether a preload has made Node create the stream already. */
function hasNodeStream(fd: number): boolean {
  const { _getActiveHandles: handles } = process as { _getActiveHandles?: () => { fd?: number }[] }
  return handles?.().some((handle) => handle.fd === fd) === true
}

/**
 * Clears the flag again. Node reads when data has arrived, but reads on after a full chunk, which would then block. So the stream
 * stops after each chunk, and resumes in a later phase of the event loop.
 */
function blockingInput(stream: Input): Input {
  stream._handle?.setBlocking(true)
  const [push, read] = [stream.push.bind(stream), stream._read.bind(stream)]
  stream.push = (chunk) => {
    push(chunk)
    return false
  }
  stream._read = (size) => void setImmediate(read, size)
  return stream
}

function blockingStream(fd: number): Writable {
  const write = (bytes: Buffer, _encoding: string, done: (error?: Error) => void): void => {
    try {
      while (bytes.length > 0) bytes = bytes.subarray(writeSync(fd, bytes))
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'EAGAIN') return done(error as Error)
      return void setTimeout(write, WRITE_RETRY_MS, bytes, _encoding, done)
    }
    done()
  }
  return Object.assign(new Writable({ write }), { fd })
}
