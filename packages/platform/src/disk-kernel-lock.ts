/**
 * Kernel file locks, which Node does not expose. They belong to the open file description, so they also conflict
 * within one process, and are released when the file is closed, however the process exits. Network file systems
 * forward them to the server.
 */
import { closeSync, openSync } from 'node:fs'
import { constants } from 'node:os'
import { type DirectoryLock, type FileLockKind, withPath } from './disk.ts'
import { callLibc } from './libc.ts'

const LOCK_SH = 1
const LOCK_EX = 2
const LOCK_NB = 4
const LOCK_UN = 8
const F_GETLK = 5
const F_OFD_GETLK = 36
const F_OFD_SETLK = 37
const F_RDLCK = 0n
const F_WRLCK = 1n
const F_UNLCK = 2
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

/** Whether any part of a file may have an fcntl(2) lock. Linux only. Releases the POSIX locks of this process on it. */
export function hasRecordLocks(path: string): boolean {
  const descriptor = openSync(path, 'r')
  try {
    return findsLock(descriptor, F_OFD_GETLK)
  } finally {
    closeSync(descriptor)
  }
}

/** Like `hasRecordLocks`, for the locks of other processes. */
export function hasForeignLocks(descriptor: number): boolean {
  return findsLock(descriptor, F_GETLK)
}

function findsLock(descriptor: number, command: number): boolean {
  const range = Buffer.from(BigInt64Array.of(F_WRLCK, 0n, 0n, 0n).buffer)
  return callLibc('fcntl', descriptor, command, range) !== 0 || range.readInt16LE() !== F_UNLCK
}

/** Makes `hasReaders` true for a file until `descriptor` is closed. Does nothing on a file system without locks. */
export function announceReader(descriptor: number): void {
  if (onRecord(descriptor, F_OFD_SETLK, recordOf(F_RDLCK)) === EINVAL) callLibc('flock', descriptor, LOCK_SH)
}

/** @see announceReader */
export function hasReaders(descriptor: number): boolean {
  const record = recordOf(F_WRLCK)
  const errno = onRecord(descriptor, F_OFD_GETLK, record)
  if (errno !== EINVAL) return errno === 0 && record.readInt16LE() !== F_UNLCK
  if (callLibc('flock', descriptor, LOCK_EX | LOCK_NB) === EAGAIN) return true
  callLibc('flock', descriptor, LOCK_UN)
  return false
}

/** `struct flock`: type and whence, start, length, pid. All supported architectures are little-endian. */
function recordOf(type: bigint): Buffer {
  return Buffer.from(BigInt64Array.of(type, LOCKED_BYTE, 1n, 0n).buffer)
}

/** @returns `errno`, which is EINVAL on a system without open file description locks */
function onRecord(descriptor: number, command: number, record: Buffer): number {
  return process.platform === 'linux' ? callLibc('fcntl', descriptor, command, record) : EINVAL
}

function tryLock(descriptor: number, { call, isShared }: FileLockKind): boolean {
  let errno = EINVAL
  if (call === 'fcntl') errno = onRecord(descriptor, F_OFD_SETLK, recordOf(isShared ? F_RDLCK : F_WRLCK))
  if (errno === EINVAL) errno = callLibc('flock', descriptor, (isShared ? LOCK_SH : LOCK_EX) | LOCK_NB)
  if (errno === 0) return true
  if (errno === EAGAIN || errno === EACCES) return false
  const code = Object.entries(constants.errno).find(([, value]) => value === errno)?.[0]
  const message = `${code ?? errno}: use a file system that supports locks, cannot lock`
  throw Object.assign(new Error(message), { code })
}
