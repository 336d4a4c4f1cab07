/**
 * Kernel file locks, which Node does not expose. They belong to the open file description, so they also conflict
 * within one process, and are released when the file is closed, however the process exits. Network file systems
 * forward them to the server.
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
 * The record lock covers only this byte, far past the end of any file. It still conflicts with a whole-file lock, but
 * does not block the holder's other descriptors on SMB, where locks are mandatory.
 */
const LOCKED_BYTE = 1n << 48n

const { EACCES, EAGAIN, EINVAL } = constants.errno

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
    // `struct flock`: type and whence, start, length, pid. All supported architectures are little-endian.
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

/** @returns 0 on success, otherwise `errno` */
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

/** Loaded lazily, because most runs of the command-line tools take no lock. */
function loadFfi(): typeof Ffi {
  // ffi-rs detects glibc or musl from a diagnostic report, which would otherwise do a reverse DNS lookup for every
  // open socket.
  const report = process.report as { excludeNetwork?: boolean }
  const { excludeNetwork = false } = report
  report.excludeNetwork = true
  try {
    const load = createRequire(import.meta.url)
    const loaded = load('ffi-rs') as typeof Ffi
    // Node unloads an addon when the last worker that uses it exits, and this one then crashes the process. An extra
    // dlopen pins it.
    const addon = Object.keys(load.cache).find((path) => /ffi-rs\.[\w-]+\.node$/.test(path))
    if (addon !== undefined) loaded.open({ library: addon, path: addon })
    // An empty path opens the running executable with its loaded libraries, including libc.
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
