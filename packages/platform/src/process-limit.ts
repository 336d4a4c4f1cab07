import { readFileSync } from 'node:fs'
import { totalmem } from 'node:os'

/** Returns a soft resource limit of this process, in files or bytes. Infinity if there is none, or outside Linux. */
export function processLimit(name: 'open files' | 'address space'): number {
  try {
    const limits = readFileSync('/proc/self/limits', 'latin1')
    return Number(new RegExp(`^Max ${name} +(\\d+)`, 'm').exec(limits)?.[1] ?? Infinity)
  } catch {
    return Infinity // only Linux has this file
  }
}

/** The memory that this process may use, in bytes: the limit of its cgroup, or else all of the machine's. */
export function memoryLimitBytes(): number {
  return Math.min(totalmem(), process.constrainedMemory() || Infinity)
}

/** The memory of this process that the kernel cannot reclaim, in bytes. 0 outside Linux. */
export function anonymousBytes(): number {
  try {
    return Number(/^RssAnon:\s+(\d+)/m.exec(readFileSync('/proc/self/status', 'latin1'))?.[1] ?? 0) * 1024
  } catch {
    return 0 // only Linux has this file
  }
}
