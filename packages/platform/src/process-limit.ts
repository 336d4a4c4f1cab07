import { existsSync, readFileSync } from 'node:fs'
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
  // libuv reports the lower of two limits. That suits cgroup v2, which throttles a process above `memory.high`. The soft
  // limit of v1 only says whose memory is reclaimed first. bin/etcd makes the same correction for the heap.
  const reported = process.constrainedMemory() || 0
  if (reported !== Number(readCgroupV1('soft_limit_in_bytes')))
    return Math.min(totalmem(), reported || Infinity)
  const inherited = /^hierarchical_memory_limit (\d+)/m.exec(readCgroupV1('stat') ?? '')?.[1]
  return Math.min(totalmem(), Number(inherited ?? readCgroupV1('limit_in_bytes') ?? Infinity))
}

function readCgroupV1(name: string): string | undefined {
  try {
    const [, own = ''] = /^\d+:memory:(.*)/m.exec(readFileSync('/proc/self/cgroup', 'utf8')) ?? []
    const fileIn = (cgroup: string): string => `/sys/fs/cgroup/memory${cgroup}/memory.${name}`
    // A container has its own cgroup mounted as the root.
    return readFileSync(fileIn(existsSync(fileIn(own)) ? own : ''), 'latin1')
  } catch {
    return undefined // cgroup v2, or not Linux
  }
}

/** The memory of this process that the kernel cannot reclaim, in bytes. 0 outside Linux. */
export function anonymousBytes(): number {
  try {
    return Number(/^RssAnon:\s+(\d+)/m.exec(readFileSync('/proc/self/status', 'latin1'))?.[1] ?? 0) * 1024
  } catch {
    return 0 // only Linux has this file
  }
}
