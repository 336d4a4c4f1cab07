import { openSync, readFileSync, realpathSync } from 'node:fs'
import { callLibc } from './libc.ts'

const PROT_READ_WRITE = 0x3
const MAP_PRIVATE_FIXED = 0x12

/** Finds the addresses at which this process has mapped the start of a file. @returns undefined too on a system without /proc */
export function fileMapping(
  path: string,
  permissions: 'r--s' | 'rw-s',
): { readonly start: bigint; readonly end: bigint } | undefined {
  try {
    const ending = ` ${realpathSync(path)}`
    const lines = readFileSync('/proc/self/maps', 'utf8').split('\n')
    const line = lines.find((other) => other.endsWith(ending) && other.includes(` ${permissions} 00000000 `))
    const [start, end] = line?.split(/[- ]/, 2).map((hex) => BigInt(`0x${hex}`)) ?? []
    return start === undefined || end === undefined ? undefined : { start, end }
  } catch {
    return undefined
  }
}

/**
 * Makes this process's shared mapping of a file private, at the same address and with the same content. A store to a shared
 * page waits while the file system is frozen; one to a private page never reaches it. No other thread may be using the mapping.
 *
 * @returns a descriptor of the file, which the caller closes together with the mapping, because that releases the
 *   process's POSIX locks on the file. Undefined if nothing was changed, as on a system without /proc
 */
export function makeMapPrivate(path: string): number | undefined {
  const mapping = fileMapping(path, 'rw-s')
  if (mapping === undefined) return undefined
  let descriptor: number
  try {
    descriptor = openSync(path, 'r')
  } catch {
    return undefined // the shared mapping works too
  }
  const { start, end } = mapping
  callLibc('mmap', start, end - start, PROT_READ_WRITE, MAP_PRIVATE_FIXED, descriptor, 0n)
  return descriptor
}
