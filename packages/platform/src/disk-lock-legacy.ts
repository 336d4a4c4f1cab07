/**
 * Interoperates with development builds, which neither take nor check the kernel lock. They rely on a marker file,
 * which is named after its process and contains its own inode number, so that a copy is not mistaken for it. It is
 * touched once per second for observers that cannot look up the process.
 */
import {
  closeSync,
  fstatSync,
  openSync,
  readFileSync,
  readlinkSync,
  statSync,
  utimes,
  writeSync,
} from 'node:fs'

const TOUCH_EVERY_MS = 1000
/**
 * A marker that has not been touched for this long is stale. It spans three touches, so that one late timer does not
 * let a second process into the directory of a running member.
 */
const TOUCH_MISSING_MS = 3500
const POLL_MS = 100

/** `<pid>-<start time>-<boot id>-<pid namespace>`. The start time is `unknown` once the process has exited. */
export function processName(pid = process.pid): string {
  const stat = attempt(() => readFileSync(`/proc/${pid}/stat`, 'latin1')) ?? ''
  // proc(5): the command name in parentheses may contain anything. The state (field 3) and start time (field 22)
  // follow it.
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ')
  const start = fields[0] === 'Z' ? undefined : fields[19]
  const boot = attempt(() => readFileSync('/proc/sys/kernel/random/boot_id', 'latin1'))?.replaceAll(/\W/g, '')
  const namespace = attempt(() => readlinkSync('/proc/self/ns/pid'))?.replaceAll(/\D/g, '')
  return [pid, start ?? 'unknown', boot ?? 'none', namespace ?? 'none'].join('-')
}

export function createLegacyMark(path: string): void {
  // World-readable, because other users must open the file to test its lock.
  const descriptor = openSync(path, 'wx', 0o644)
  // The write may fail on a full disk. An empty marker is still valid.
  attempt(() => writeSync(descriptor, String(fstatSync(descriptor).ino)))
  closeSync(descriptor)
}

/** @returns a function that stops the heartbeat */
export function keepTouching(path: string): () => void {
  let isTouching = false
  const touch = (): void => {
    // On a frozen file system, each further call would take another thread of the libuv pool.
    if (isTouching) return
    isTouching = true
    utimes(path, new Date(), new Date(), () => (isTouching = false))
  }
  const timer = setInterval(touch, TOUCH_EVERY_MS).unref()
  return () => clearInterval(timer)
}

/** Whether the process `name` (see `processName`) still runs. Blocks up to 3.5 s on a recently touched marker. */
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
    // /proc is missing, or the file was removed or belongs to another user. Every caller has a fallback.
    return undefined
  }
}
