/** Asks the kernel about its page cache, and gives it advice. None of this affects what a read returns. */
import { fileMapping } from './private-map.ts'
import { callLibc, callLibcForValue } from './libc.ts'

const POSIX_FADV_WILLNEED = 3

let takesAdvice = process.platform === 'linux'

/** Returns a number that changes whenever a thread of this process reads from a disk instead of the page cache. */
export function diskReads(): number {
  const { majorPageFault, fsRead } = process.resourceUsage()
  return majorPageFault + fsRead
}

/** Tells whether the process has read from a disk between two calls. A slow read alone does not prove that. */
export class DiskReadDetector {
  readonly #count: () => number
  #seen: number

  /** @param count see `diskReads` */
  constructor(count: () => number = diskReads) {
    this.#count = count
    this.#seen = count()
  }

  /** Whether any thread has read from a disk since the last call, or since the construction. */
  poll(): boolean {
    const before = this.#seen
    this.#seen = this.#count()
    return this.#seen !== before
  }
}

export function canReadAhead(): boolean {
  return takesAdvice
}

/**
 * Starts reading a part of a file into the page cache, and does not wait for it. Linux may cut off more than 128 KiB.
 * A worker thread may call this only after its parent has: see `libc.ts`.
 */
export function readAhead(descriptor: number, at: number, bytes: number): void {
  try {
    if (takesAdvice) callLibc('posix_fadvise', descriptor, BigInt(at), BigInt(bytes), POSIX_FADV_WILLNEED)
  } catch {
    takesAdvice = false // ffi-rs is missing
  }
}

/**
 * Returns a test of whether all the bytes `[start, end)` of a file are in the page cache. It is valid for as long as the file
 * stays mapped read-only. Where the mapping cannot be found, as on macOS, it is always false.
 */
export function cacheTestOf(path: string): (start: number, end: number) => boolean {
  const mapping = fileMapping(path, 'r--s')
  if (mapping === undefined) return () => false
  const pageBytes = callLibcForValue('getpagesize').value
  let states = Buffer.alloc(0)
  return (start, end) => {
    const first = Math.floor(start / pageBytes)
    const count = Math.ceil(end / pageBytes) - first
    if (states.length < count) states = Buffer.alloc(count)
    const address = mapping.start + BigInt(first * pageBytes)
    if (callLibc('mincore', address, BigInt(count * pageBytes), states) !== 0) return false
    for (let i = 0; i < count; i++) if ((states[i]! & 1) === 0) return false
    return true
  }
}
