/**
 * Temporary files and directories in places that processes share. Each has a name of its own:
 *
 *     <name>.etcd-ts-<12 hexadecimal digits>.part
 *
 * Its owner holds a kernel lock on it, or on the file `.owner` in it, and removes it when it is done, exits or gets a signal. What a killed
 * process has left is unlocked, and the next one that uses the same directory removes it. Where locks are unavailable, it stays.
 */
import { randomBytes } from 'node:crypto'
import { existsSync, mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { lockFile } from './disk-kernel-lock.ts'
import type { DirectoryLock } from './disk.ts'
import { exitSignals } from './hangup.ts'

const NAME = /\.etcd-ts-[\da-f]{12}\.part$/
/** At three bytes each, these and the suffix fit into the 255 bytes of a file name. */
const NAME_CHARS_MAX = 70
const OWNER = '.owner'
const LOCK = { call: 'fcntl', isShared: false } as const

/** Disposal removes whatever is still at `path`. */
export interface Temporary extends Disposable {
  readonly path: string
}

/** Creates an empty file beside `target`, so that it can be renamed to that. */
export function temporaryFile(target: string, mode = 0o600): Temporary {
  return claim(target, (path) => {
    writeFileSync(path, '', { flag: 'wx', mode })
    return path
  })
}

/** Creates a private directory beside `target`. */
export function temporaryDirectory(target: string): Temporary {
  return claim(target, (path) => {
    mkdirSync(path, 0o700)
    writeFileSync(join(path, OWNER), '')
    return join(path, OWNER)
  })
}

/** @param create returns the file to lock */
function claim(target: string, create: (path: string) => string): Temporary {
  removeAbandoned(dirname(target))
  const name = basename(target)
  for (;;) {
    // `join` would resolve a `..` that follows a symbolic link.
    const path = `${target.slice(0, target.lastIndexOf(name))}${name.slice(0, NAME_CHARS_MAX)}.etcd-ts-${randomBytes(6).toString('hex')}.part`
    let lock: DirectoryLock | undefined
    const dispose = atExit(() => {
      lock?.release()
      rmSync(path, { recursive: true, force: true })
    })
    try {
      lock = lockIfPossible(create(path))
    } catch (error) {
      dispose()
      throw error
    }
    if (lock !== undefined && existsSync(path)) return { path, [Symbol.dispose]: dispose }
    // Another process has taken it for abandoned before it was locked.
    dispose()
  }
}

/** @returns undefined if another process holds the lock */
function lockIfPossible(path: string): DirectoryLock | undefined {
  try {
    return lockFile(path, LOCK)
  } catch {
    return { release: () => undefined } // the unique name is enough for a correct result
  }
}

function removeAbandoned(directory: string): void {
  ignoringFailure(() => {
    for (const entry of readdirSync(directory, { withFileTypes: true })) {
      if (!NAME.test(entry.name) || entry.isSymbolicLink()) continue
      const path = join(directory, entry.name)
      ignoringFailure(() => {
        const lock = lockFile(entry.isDirectory() ? join(path, OWNER) : path, LOCK)
        try {
          if (lock !== undefined) rmSync(path, { recursive: true, force: true })
        } finally {
          lock?.release()
        }
      })
    }
  })
}

function ignoringFailure(cleanUp: () => void): void {
  try {
    cleanUp()
  } catch {
    // The file belongs to another user, or is gone. Cleaning up must not fail a command, or hide why it has failed.
  }
}

/** Runs `cleanUp` when the returned function is called, or before the process exits or a signal terminates it. */
function atExit(cleanUp: () => void): () => void {
  const signals = exitSignals()
  const finish = (): void => {
    ignoringFailure(cleanUp)
    process.off('exit', finish)
    for (const signal of signals) process.off(signal, onSignal)
  }
  const onSignal = (signal: NodeJS.Signals): void => {
    // A command that handles the signal decides when to exit.
    if (process.listeners(signal).some((listener) => !ownListeners.has(listener))) return
    finish()
    process.kill(process.pid, signal)
  }
  ownListeners.add(onSignal)
  process.on('exit', finish)
  for (const signal of signals) process.prependListener(signal, onSignal)
  return finish
}

const ownListeners = new WeakSet<object>()
