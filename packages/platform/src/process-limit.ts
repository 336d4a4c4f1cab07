import { readFileSync } from 'node:fs'
import { freemem, totalmem } from 'node:os'

const CGROUPS = '/sys/fs/cgroup'

/** Returns a soft resource limit of this process, in files or bytes. Infinity if there is none, or outside Linux. */
export function processLimit(name: 'open files' | 'address space' | 'data size'): number {
  try {
    const limits = readFileSync('/proc/self/limits', 'latin1')
    return Number(new RegExp(`^Max ${name} +(\\d+)`, 'm').exec(limits)?.[1] ?? Infinity)
  } catch {
    return Infinity // only Linux has this file
  }
}

/** The memory that this process may use, in bytes: the lowest of its resource limits, its cgroups' limits and the machine's memory. */
export function memoryLimitBytes(): number {
  return Math.min(tightestCgroup().limitBytes, processLimit('address space'), processLimit('data size'))
}

/** The memory that is left for the page cache now, in bytes, in the cgroup that limits this process and on the machine. */
export function pageCacheBytes(): number {
  const { limitBytes, directory } = tightestCgroup()
  const stat = directory === undefined ? '' : readOrEmpty(`${directory}/memory.stat`)
  const cgroupBytes = Number(/^(?:total_rss|anon) (\d+)/m.exec(stat)?.[1] ?? 0)
  // On Linux, `freemem` includes the page cache.
  return Math.min(freemem(), limitBytes - Math.max(cgroupBytes, anonymousBytes()))
}

/**
 * libuv sees only the process's own cgroup, and takes the soft limit of v1 for a limit, although that only says whose memory is
 * reclaimed first. `memory.high` of v2 does count, because the kernel throttles a process above it. bin/etcd follows the same rules.
 */
function tightestCgroup(): { readonly limitBytes: number; readonly directory?: string } {
  const groups = readOrEmpty('/proc/self/cgroup')
  const v1 = /^\d+:memory:(.*)/m.exec(groups)?.[1]
  const [mount, own] = v1 === undefined ? [CGROUPS, /^0::(.*)/m.exec(groups)?.[1]] : [`${CGROUPS}/memory`, v1]
  let tightest: ReturnType<typeof tightestCgroup> = { limitBytes: totalmem() }
  // A container has its own cgroup mounted as the root, so the directories of its path may not exist.
  for (const names = own?.split('/') ?? []; names.length > 0; names.pop()) {
    const directory = mount + names.join('/')
    const read = (name: string): string => readOrEmpty(`${directory}/memory.${name}`)
    // In v1, that line also shows the limits above a container's root.
    const limits =
      v1 === undefined
        ? [read('max'), read('high')]
        : [read('limit_in_bytes'), /^hierarchical_memory_limit (\d+)/m.exec(read('stat'))?.[1]]
    const limitBytes = Math.min(...limits.map((text) => Number(text) || Infinity))
    if (limitBytes <= tightest.limitBytes) tightest = { limitBytes, directory }
  }
  return tightest
}

function readOrEmpty(path: string): string {
  try {
    return readFileSync(path, 'utf8')
  } catch {
    return '' // not Linux, or a cgroup without this file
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
