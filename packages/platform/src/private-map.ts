import { openSync, readFileSync, realpathSync } from 'node:fs'
import { callLibc } from './libc.ts'

const PROT_READ_WRITE = 0x3
const MAP_PRIVATE_FIXED = 0x12

/**
 * Makes this process's shared mapping of a file private, at the same address and with the same content. A store to a shared
 * page waits while the file system is frozen; one to a private page never reaches it. No other thread may be using the mapping.
 *
 * @returns a descriptor of the file, which the caller closes together with the mapping, because that releases the
 *   process's POSIX locks on the file. Undefined if nothing was changed, as on a system without /proc
 */
export function makeMapPrivate(path: string): number | undefined {
  let line: string | undefined
  let descriptor: number
  try {
    const ending = ` ${realpathSync(path)}`
    const lines = readFileSync('/proc/self/maps', 'utf8').split('\n')
    line = lines.find((other) => other.endsWith(ending) && other.includes(' rw-s 00000000 '))
    if (line === undefined) return undefined
    descriptor = openSync(path, 'r')
  } catch {
    return undefined // the shared mapping works too
  }
  const [start = 0n, end = 0n] = line.split(/[- ]/, 2).map((hex) => BigInt(`0x${hex}`))
  callLibc('mmap', start, end - start, PROT_READ_WRITE, MAP_PRIVATE_FIXED, descriptor, 0n)
  return descriptor
}
