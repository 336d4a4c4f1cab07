/**
 * Makes sure that only one process uses a folder. Node does not offer the system's file locks, so processes leave marks.
 *
 * A process that wants the folder first makes its mark, a file whose name identifies the process. Then it looks at the
 * other marks. If one belongs to a live process, it removes its own and gives up; marks of dead processes it removes. When two
 * processes come at the same time, at least the later one sees the other's mark. So two never hold the folder, but both may
 * give up.
 *
 *     .lock-<pid>-<start>-<boot>-<namespace>
 *
 * `pid` and `start` (the process's start time as the system counts it) identify a process until the machine restarts. `boot`
 * identifies the start of the machine. `namespace` is the pid namespace: containers that share a volume must not mistake each
 * other's pids for their own. A process cannot look up a process of another namespace, so it counts that one as alive as long
 * as its mark is touched, which every holder does once a second.
 *
 * A mark holds its own inode number. Who copies the folder of a live process copies the mark as well, but not that number.
 * Some file systems change the numbers of files, so a mark that does not fit counts as long as it is touched.
 *
 * Other programs, etcd among them, lock files in the folder with flock(2). Linux tells which process holds such a lock, and
 * that process counts as the holder of the folder.
 *
 * This does not protect a folder that two machines share through a network file system.
 */
import { execFileSync } from 'node:child_process'
import {
  closeSync,
  fstatSync,
  openSync,
  readFileSync,
  readdirSync,
  readlinkSync,
  statSync,
  unlinkSync,
  utimesSync,
  writeSync,
} from 'node:fs'
import { join } from 'node:path'
import { DirectoryInUseError, type DirectoryLock, errorCode } from './disk.ts'

const MARK_PREFIX = '.lock-'
const TOUCH_EVERY_MS = 1000
/** A process in another namespace is dead when it has not touched its mark for this long. */
const TOUCH_MISSING_MS = 3500
const POLL_MS = 100
/** Stands for the start time of a process when the system does not tell it. */
const UNKNOWN_START = 'unknown'

interface Identity {
  readonly pid: number
  readonly start: string
  readonly boot: string
  readonly namespace: string
}

/** @see Disk.lockDirectory */
export function lockDirectory(path: string): DirectoryLock {
  const self = ownIdentity()
  const mark = join(path, markName(self))
  try {
    makeMark(mark)
  } catch (error) {
    if (errorCode(error) === 'EEXIST') throw new DirectoryInUseError(path, 'this process', true)
    throw error
  }
  try {
    for (const name of readdirSync(path)) {
      if (!name.startsWith(MARK_PREFIX) || name === markName(self)) continue
      const other = parseMarkName(name)
      if (other !== undefined && isAlive(other, self, join(path, name), mark)) {
        throw new DirectoryInUseError(path, `process ${other.pid}`)
      }
      removeIfPresent(join(path, name))
    }
    const holder = systemLockHolder(path)
    if (holder !== undefined) throw new DirectoryInUseError(path, `process ${holder}`)
  } catch (error) {
    removeIfPresent(mark)
    throw error
  }
  const toucher = setInterval(() => touch(mark), TOUCH_EVERY_MS)
  toucher.unref()
  let held = true
  return {
    release() {
      if (!held) return
      held = false
      clearInterval(toucher)
      removeIfPresent(mark)
    },
  }
}

/** Returns the live process that holds a folder, if there is one, and leaves the folder as it is. */
export function directoryHolder(path: string): string | undefined {
  const self = ownIdentity()
  for (const name of readdirSync(path)) {
    const other = name.startsWith(MARK_PREFIX) ? parseMarkName(name) : undefined
    if (other !== undefined && isAlive(other, self, join(path, name))) return `process ${other.pid}`
  }
  const holder = systemLockHolder(path)
  return holder && `process ${holder}`
}

/** Returns the process that has locked a file in or below `path` with flock(2), if the system tells it. */
function systemLockHolder(path: string): string | undefined {
  // The form of proc(5): `fd:01:131073`, with the device in hexadecimal.
  const files = new Set<string>()
  for (const name of readdirSync(path, { recursive: true }) as string[]) {
    const stat = statSync(join(path, name), { throwIfNoEntry: false })
    if (!stat?.isFile() || name.startsWith(MARK_PREFIX)) continue
    const major = (stat.dev >>> 8) & 0xfff
    const minor = (stat.dev & 0xff) | ((stat.dev >>> 12) & 0xfff00)
    const device = [major, minor].map((part) => part.toString(16).padStart(2, '0')).join(':')
    files.add(`${device}:${stat.ino}`)
  }
  // Reading the list takes 20 ms and blocks every process that locks or unlocks a file, so new folders go without.
  if (files.size === 0) return undefined
  const locks = firstOf(() => readFileSync('/proc/locks', 'latin1'))
  for (const [, pid, file] of locks.matchAll(/FLOCK +\S+ +\S+ +(\S+) +(\S+)/g))
    if (files.has(file!)) return pid
  return undefined
}

function makeMark(path: string): void {
  const fd = openSync(path, 'wx', 0o600)
  try {
    writeSync(fd, String(fstatSync(fd).ino))
  } catch {
    // The disk is full. An empty mark counts, too; only a copy of it cannot be told from it.
  } finally {
    closeSync(fd)
  }
}

function isCopy(mark: string): boolean {
  const inode = firstOf(() => readFileSync(mark, 'latin1'))
  return /^\d+$/.test(inode) && inode !== String(statSync(mark, { throwIfNoEntry: false })?.ino)
}

function markName(identity: Identity): string {
  return `${MARK_PREFIX}${identity.pid}-${identity.start}-${identity.boot}-${identity.namespace}`
}

function parseMarkName(name: string): Identity | undefined {
  const [pid, start, boot, namespace] = name.slice(MARK_PREFIX.length).split('-')
  if (pid === undefined || start === undefined || boot === undefined || namespace === undefined)
    return undefined
  return { pid: Number(pid), start, boot, namespace }
}

function ownIdentity(): Identity {
  return {
    pid: process.pid,
    start: startOf(process.pid) ?? UNKNOWN_START,
    boot: firstOf(() =>
      readFileSync('/proc/sys/kernel/random/boot_id', 'latin1').replaceAll(/[^0-9a-f]/g, ''),
    ),
    namespace: firstOf(() => readlinkSync('/proc/self/ns/pid').replaceAll(/[^0-9]/g, '')),
  }
}

/** Returns what `read` finds out from the system, or `none` on a system that does not have it. */
function firstOf(read: () => string): string {
  try {
    return read()
  } catch {
    // Not Linux, or a sandbox without /proc: the start time alone must tell processes apart.
    return 'none'
  }
}

/** Returns when a process started, in the system's own units, or undefined if the process has ended. */
function startOf(pid: number): string | undefined {
  let stat: string
  try {
    stat = readFileSync(`/proc/${pid}/stat`, 'latin1')
  } catch {
    return startByPs(pid)
  }
  // proc(5): the name in parentheses may contain anything. The state (field 3) and the start (field 22) come after it.
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ')
  const state = fields[0]
  return state === 'Z' || state === 'X' ? undefined : fields[19]
}

/** Does the same as `startOf` on systems without /proc, and for processes that /proc hides. */
export function startByPs(pid: number): string | undefined {
  try {
    process.kill(pid, 0)
  } catch (error) {
    if (errorCode(error) === 'ESRCH') return undefined
  }
  try {
    return execFileSync('ps', ['-o', 'lstart=', '-p', String(pid)], {
      encoding: 'latin1',
      stdio: ['ignore', 'pipe', 'ignore'],
    }).replaceAll(/[^0-9A-Za-z]/g, '')
  } catch {
    // There is no `ps`.
    return UNKNOWN_START
  }
}

function isAlive(other: Identity, self: Identity, mark: string, ownMark?: string): boolean {
  if (other.boot !== self.boot) return false
  if (other.namespace !== self.namespace) return isTouched(mark, ownMark)
  const start = startOf(other.pid)
  if (start === undefined) return false
  if (start !== other.start && start !== UNKNOWN_START && other.start !== UNKNOWN_START) return false
  return !isCopy(mark) || isTouched(mark, ownMark)
}

/** Whether a process that cannot be looked up still touches `mark`. The time of `ownMark`, on the same file system, saves waiting. */
function isTouched(mark: string, ownMark: string | undefined): boolean {
  const seenMs = modifiedMs(mark)
  if (seenMs === undefined) return false
  const nowMs = ownMark === undefined ? undefined : modifiedMs(ownMark)
  const leftMs = TOUCH_MISSING_MS - ((nowMs ?? seenMs) - seenMs)
  const sleeper = new Int32Array(new SharedArrayBuffer(4))
  for (let waitedMs = 0; waitedMs < leftMs; waitedMs += POLL_MS) {
    Atomics.wait(sleeper, 0, 0, POLL_MS)
    if (modifiedMs(mark) !== seenMs) return modifiedMs(mark) !== undefined
  }
  return false
}

function modifiedMs(path: string): number | undefined {
  return statSync(path, { throwIfNoEntry: false })?.mtimeMs
}

function touch(path: string): void {
  const now = new Date()
  try {
    utimesSync(path, now, now)
  } catch {
    // Somebody has removed the folder. The next use of its files reports that.
  }
}

function removeIfPresent(path: string): void {
  try {
    unlinkSync(path)
  } catch (error) {
    if (errorCode(error) !== 'ENOENT') throw error
  }
}
