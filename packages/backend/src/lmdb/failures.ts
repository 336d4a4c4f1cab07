/** Finds out why LMDB could not write, and keeps lmdb-js from turning a failed commit into a crash. */
// oxlint-disable-next-line no-restricted-imports -- LMDB does its own I/O, which bypasses `Disk`
import { writeFile } from 'node:fs/promises'
import { constants } from 'node:os'
import { setImmediate } from 'node:timers'
import type { RootDatabase } from 'lmdb'
import { isDiskFull, messageOf, removeFile, withPath } from '@etcd-ts/platform'
import { corruptFile } from '../error.ts'
import { FILE_MODE, lmdbDisk } from './file.ts'

const { EDQUOT, EIO, ENOSPC } = constants.errno
/** Small enough that `unlink` frees it immediately. */
const PROBE_BYTES = 512 * 1024

/** Writes a file next to `path`, and removes it. Unlike statfs, this sees a user's quota. @throws if that fails */
export async function probeRoom(path: string): Promise<void> {
  const probe = `${path}.tmp.probe`
  try {
    await writeFile(probe, new Uint8Array(PROBE_BYTES), { mode: FILE_MODE })
  } catch (error) {
    throw withPath(error, probe)
  } finally {
    await removeFile(lmdbDisk, probe)
  }
}

/**
 * Translates an error of LMDB about the file at `path` into one that `isDiskFull` recognizes, if the disk is full.
 * Returns any other error unchanged.
 *
 * @param wasTight whether the disk may have had too little room for the write, even if it has more by now
 */
export function trueCause(path: string, error: unknown, wasTight = false): unknown {
  const { errno, isWrite } = detailsOf(error)
  const full = (code: string, text: string): Error =>
    Object.assign(new Error(`${code}: ${text}, write '${path}'`), { code })
  if (isWrite && errno === EDQUOT) return full('EDQUOT', 'disk quota exceeded')
  // LMDB reports a write that fitted only in part as EIO.
  if (isWrite ? errno === ENOSPC : errno === EIO && wasTight) return full('ENOSPC', 'no space left on device')
  return error
}

function detailsOf(error: unknown): { errno: unknown; isWrite: boolean } {
  return {
    errno: typeof error === 'object' && error !== null && 'code' in error ? error.code : undefined,
    // Without this detail, it is the sync that has failed.
    isWrite: messageOf(error).includes('Attempting to write page'),
  }
}

/** MDB_PAGE_NOTFOUND, CORRUPTED, PANIC, VERSION_MISMATCH, INVALID, CURSOR_FULL, INCOMPATIBLE, BAD_TXN and PROBLEM. */
const CORRUPTION_CODES = new Set([-30797, -30796, -30795, -30794, -30793, -30787, -30784, -30782, -30779])

/** Whether LMDB has found the file inconsistent. */
export function isCorruption(error: unknown): boolean {
  return error instanceof Error && 'code' in error && CORRUPTION_CODES.has(Number(error.code))
}

/** Builds an error that names the file and the cause. The error of lmdb-js holds only a promise of the cause. */
export async function commitFailure(path: string, error: unknown, wasTight: boolean): Promise<unknown> {
  const { commitError } = error as { commitError?: Promise<unknown> }
  const reported = await commitError?.then(
    () => error,
    (reason: unknown) => reason,
  )
  const cause = trueCause(path, reported ?? error, wasTight)
  const { errno, isWrite } = detailsOf(cause)
  try {
    if (errno === EIO && !isWrite) await probeRoom(path)
  } catch (probed) {
    if (isDiskFull(probed)) return probed
  }
  if (isCorruption(cause)) return corruptFile(path, messageOf(cause))
  return isDiskFull(cause) ? cause : new Error(`${path}: ${messageOf(cause)}`, { cause })
}

/**
 * Resolves when the writes of this event-loop iteration are committed.
 *
 * lmdb-js makes two promises for their transaction, and returns the second only if many writes follow. Both must be
 * awaited, or a failure would end the process as an unhandled rejection.
 *
 * @param first the promise that the first write returned
 */
export async function transactionEnd(
  root: Pick<RootDatabase, 'committed'>,
  first: Promise<unknown>,
): Promise<void> {
  // lmdb-js closes the transaction in an immediate that it has queued before this one.
  const second = new Promise((resolve, reject) =>
    setImmediate(() => void root.committed.then(resolve, reject)),
  )
  await Promise.all([first, second])
}

type StartWriting = (address: number, onStatus: (status: number) => unknown) => void

/**
 * lmdb-js prints the stack trace of a failed commit into the log, though a full disk is handled, and its "Input/output
 * error" may only mean a full disk.
 */
export function silenceFullDisk(root: object): void {
  const { env } = root as { env: { startWriting: StartWriting } }
  const start = env.startWriting.bind(env)
  const value: StartWriting = (address, onStatus) =>
    start(address, (status) => {
      if (status !== EIO && status !== ENOSPC && status !== EDQUOT) return onStatus(status)
      const { error } = console
      // LMDB has printed the failed write without a newline, which would corrupt the next line of the log.
      if (status !== EIO) error('')
      console.error = () => undefined
      try {
        return onStatus(status)
      } finally {
        console.error = error
      }
    })
  Object.defineProperty(env, 'startWriting', { value })
}
