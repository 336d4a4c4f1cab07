/**
 * Earlier releases neither take the kernel's lock nor look for it. They go by a mark: a file that names its process, contains its
 * own inode number, which a copy does not match, and is touched once a second for those who cannot look the process up.
 */
import {
  closeSync,
  fstatSync,
  openSync,
  readFileSync,
  readlinkSync,
  statSync,
  utimesSync,
  writeSync,
} from 'node:fs'

const TOUCH_EVERY_MS = 1000
/** A mark that has not been touched for this long is abandoned. */
const TOUCH_MISSING_MS = 3500
const POLL_MS = 100

/** `<pid>-<start time>-<boot id>-<pid namespace>` of a process in this namespace. The start is `unknown` once it has ended. */
export function processName(pid = process.pid): string {
  const stat = attempt(() => readFileSync(`/proc/${pid}/stat`, 'latin1')) ?? ''
  // proc(5): the name in parentheses may contain anything. The state (field 3) and the start (field 22) come after it.
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ')
  const start = fields[0] === 'Z' ? undefined : fields[19]
  const boot = attempt(() => readFileSync('/proc/sys/kernel/random/boot_id', 'latin1'))?.replaceAll(/\W/g, '')
  const namespace = attempt(() => readlinkSync('/proc/self/ns/pid'))?.replaceAll(/\D/g, '')
  return [pid, start ?? 'unknown', boot ?? 'none', namespace ?? 'none'].join('-')
}

export function createLegacyMark(path: string): void {
  // Other users test the lock on it, for which they have to read it.
  const descriptor = openSync(path, 'wx', 0o644)
  // If the disk is full, an empty mark counts, too.
  attempt(() => writeSync(descriptor, String(fstatSync(descriptor).ino)))
  closeSync(descriptor)
}

/** @returns a function that ends the touching */
export function keepTouching(path: string): () => void {
  const touch = (): unknown => attempt(() => utimesSync(path, new Date(), new Date()))
  const timer = setInterval(touch, TOUCH_EVERY_MS).unref()
  return () => clearInterval(timer)
}

/** Whether the process of a mark still runs. Blocks for up to 3.5 s if the mark is fresh. @param name as of `processName` */
export function isLegacyMarkLive(path: string, name: string): boolean {
  const seen = statSync(path, { throwIfNoEntry: false })
  if (seen === undefined) return false
  const inode = attempt(() => readFileSync(path, 'latin1')) || String(seen.ino)
  const running = processName(Number.parseInt(name, 10))
  if (name.startsWith(running) && !running.includes('unknown') && inode === String(seen.ino)) return true
  const leftMs = TOUCH_MISSING_MS - Math.max(0, Date.now() - seen.mtimeMs)
  const sleeper = new Int32Array(new SharedArrayBuffer(4))
  for (let waitedMs = 0; waitedMs < leftMs; waitedMs += POLL_MS) {
    Atomics.wait(sleeper, 0, 0, POLL_MS)
    const now = statSync(path, { throwIfNoEntry: false })
    if (now?.mtimeMs !== seen.mtimeMs) return now !== undefined
  }
  return false
}

function attempt<T>(run: () => T): T | undefined {
  try {
    return run()
  } catch {
    // There is no /proc, or the file is gone or belongs to another user. Each caller can do without.
    return undefined
  }
}
