/**
 * The kernel's file locks, which Node does not offer. They belong to an open file, so they also exclude each other within one
 * process, and they end when the file is closed, however the process ends. A network file system passes them to its server.
 */
import { closeSync, openSync } from 'node:fs'
import { createRequire } from 'node:module'
import { constants } from 'node:os'
import type * as Ffi from 'ffi-rs'
import { type DirectoryLock, type FileLockKind, withPath } from './disk.ts'
import { messageOf } from './error-texts.ts'

const LOCK_SH = 1
const LOCK_EX = 2
const LOCK_NB = 4
const F_OFD_SETLK = 37
const F_RDLCK = 0n
const F_WRLCK = 1n
/**
 * A record lock covers this one byte, far beyond the end of any file. That conflicts with a lock on the whole file, but does not
 * block the holder's other descriptors on SMB, which enforces locks.
 */
const LOCKED_BYTE = 1n << 48n

const { EACCES, EAGAIN, EINVAL } = constants.errno

/** @see Disk.lockFile */
export function lockFile(path: string, kind: FileLockKind): DirectoryLock | undefined {
  let descriptor: number | undefined = openSync(path, kind.isShared ? 'r' : 'r+')
  const release = (): void => {
    if (descriptor !== undefined) closeSync(descriptor)
    descriptor = undefined
  }
  try {
    if (tryLock(descriptor, kind)) return { release }
  } catch (error) {
    release()
    throw withPath(error, path)
  }
  release()
  return undefined
}

function tryLock(descriptor: number, { call, isShared }: FileLockKind): boolean {
  let errno = EINVAL
  if (call === 'fcntl' && process.platform === 'linux') {
    // `struct flock`: type and whence, start, length, pid. All supported processors are little-endian.
    const range = BigInt64Array.of(isShared ? F_RDLCK : F_WRLCK, LOCKED_BYTE, 1n, 0n)
    errno = callLibc('fcntl', descriptor, F_OFD_SETLK, Buffer.from(range.buffer))
  }
  if (errno === EINVAL) errno = callLibc('flock', descriptor, (isShared ? LOCK_SH : LOCK_EX) | LOCK_NB)
  if (errno === 0) return true
  if (errno === EAGAIN || errno === EACCES) return false
  const code = Object.entries(constants.errno).find(([, value]) => value === errno)?.[0]
  const message = `${code ?? errno}: use a file system that supports locks, cannot lock`
  throw Object.assign(new Error(message), { code })
}

const LIBC = 'etcd-ts-libc'
let ffi: typeof Ffi | undefined

/** @returns 0, or the `errno` of a failure */
function callLibc(name: string, ...values: (number | Buffer)[]): number {
  const { DataType, load } = (ffi ??= loadFfi())
  const { value, errnoCode } = load({
    library: LIBC,
    funcName: name,
    retType: DataType.I32,
    paramsType: values.map((value) => (typeof value === 'number' ? DataType.I32 : DataType.U8Array)),
    paramsValue: values,
    errno: true as const,
  })
  return value === 0 ? 0 : errnoCode
}

/** Loads the library at the first lock: most runs of the command line take none. */
function loadFfi(): typeof Ffi {
  // It tells glibc from musl by a diagnostic report, which would ask the DNS about every open socket.
  const report = process.report as { excludeNetwork?: boolean }
  const { excludeNetwork = false } = report
  report.excludeNetwork = true
  try {
    const load = createRequire(import.meta.url)
    const loaded = load('ffi-rs') as typeof Ffi
    // Node unloads an addon with the last worker thread that uses it, and this one crashes the process then. So it opens itself.
    const addon = Object.keys(load.cache).find((path) => /ffi-rs\.[\w-]+\.node$/.test(path))
    if (addon !== undefined) loaded.open({ library: addon, path: addon })
    // The empty path stands for this program with the libraries that it has loaded.
    loaded.open({ library: LIBC, path: '' })
    return loaded
  } catch (cause) {
    // The error has no `code`: callers must not mistake it for a failure of the file that they lock.
    throw new Error(
      `cannot load ffi-rs, which etcd-ts needs for file locks, on ${process.platform} ${process.arch} ` +
        `(${messageOf(cause).split('\n')[0]}): reinstall etcd-ts on this machine with its optional dependencies ` +
        '(npm install --include=optional)',
      { cause },
    )
  } finally {
    report.excludeNetwork = excludeNetwork
  }
}
