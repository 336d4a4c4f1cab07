import { readFileSync } from 'node:fs'

/** Returns a soft resource limit of this process, in files or bytes. Infinity if there is none, or outside Linux. */
export function processLimit(name: 'open files' | 'address space'): number {
  try {
    const limits = readFileSync('/proc/self/limits', 'latin1')
    return Number(new RegExp(`^Max ${name} +(\\d+)`, 'm').exec(limits)?.[1] ?? Infinity)
  } catch {
    return Infinity // only Linux has this file
  }
}
