/** Keeps a file that native code opens without O_CLOEXEC from being inherited by child processes. */
import { closeSync, fstatSync, openSync, readFileSync, readdirSync, statSync } from 'node:fs'
import { callLibc } from './libc.ts'

const F_SETFD = 2
const FD_CLOEXEC = 1
const O_CLOEXEC = 0o2000000
/** The number of descriptors among which the file's is expected. */
const LIKELY_COUNT = 3

/**
 * Calls `open`, and sets the close-on-exec flag of the descriptor of `path` that it has opened, if any. Only a child
 * that another thread starts during the call can inherit it.
 *
 * It needs /proc, and does nothing without it. On macOS, Node passes no descriptors to a child anyway.
 */
export function openCloseOnExec<Opened>(path: string, open: () => Opened): Opened {
  if (process.platform !== 'linux') return open()
  // The kernel assigns the lowest free numbers, so these are right unless another thread interferes. Searching all
  // descriptors takes 60 ms with 10,000 connections.
  const likely = freeDescriptors(LIKELY_COUNT)
  const opened = open()
  const file = statSync(path, { bigint: true })
  const isInheritable = (descriptor: number): boolean => {
    try {
      const { dev, ino } = fstatSync(descriptor, { bigint: true })
      return dev === file.dev && ino === file.ino && (flagsOf(descriptor) & O_CLOEXEC) === 0
    } catch {
      return false // it is not open
    }
  }
  const descriptor = likely.find(isInheritable) ?? allDescriptors().find(isInheritable)
  if (descriptor !== undefined) callLibc('fcntl', descriptor, F_SETFD, FD_CLOEXEC)
  return opened
}

function freeDescriptors(count: number): number[] {
  const descriptors: number[] = []
  try {
    while (descriptors.length < count) descriptors.push(openSync('/proc/self', 'r'))
  } catch {
    // If descriptors are exhausted, the caller's `open` reports it with the file's name.
  }
  for (const descriptor of descriptors) closeSync(descriptor)
  return descriptors
}

function allDescriptors(): number[] {
  try {
    return readdirSync('/proc/self/fd').map(Number)
  } catch {
    return [] // /proc is not mounted
  }
}

function flagsOf(descriptor: number): number {
  const info = readFileSync(`/proc/self/fdinfo/${descriptor}`, 'latin1')
  return parseInt(/^flags:\s+(\d+)/m.exec(info)?.[1] ?? '0', 8)
}
