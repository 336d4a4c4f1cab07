import { existsSync, readFileSync } from 'node:fs'
import { freemem, totalmem } from 'node:os'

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
  if (reported !== Number(readCgroup(1, 'soft_limit_in_bytes')))
    return Math.min(totalmem(), reported || Infinity)
  const inherited = /^hierarchical_memory_limit (\d+)/m.exec(readCgroup(1, 'stat') ?? '')?.[1]
  return Math.min(totalmem(), Number(inherited ?? readCgroup(1, 'limit_in_bytes') ?? Infinity))
}

/** The memory that is left for the page cache now, in bytes, in this process's cgroup and on the machine. */
export function pageCacheBytes(): number {
  const stat = readCgroup(1, 'stat') ?? readCgroup(2, 'stat') ?? ''
  const cgroupBytes = Number(/^(?:total_rss|anon) (\d+)/m.exec(stat)?.[1] ?? 0)
  // On Linux, `freemem` includes the page cache.
  return Math.min(freemem(), memoryLimitBytes() - Math.max(cgroupBytes, anonymousBytes()))
}

function readCgroup(version: 1 | 2, name: string): string | undefined {
  const [pattern, mount] = version === 1 ? [/^\d+:memory:(.*)/m, '/memory'] : [/^0::(.*)/m, '']
  try {
    const [, own = ''] = pattern.exec(readFileSync('/proc/self/cgroup', 'utf8')) ?? []
    const fileIn = (cgroup: string): string => `/sys/fs/cgroup${mount}${cgroup}/memory.${name}`
    // A container has its own cgroup mounted as the root.
    return readFileSync(fileIn(existsSync(fileIn(own)) ? own : ''), 'latin1')
  } catch {
    return undefined // the other version, or not Linux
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
