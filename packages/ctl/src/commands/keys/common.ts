import { quote, textOf } from '@etcd-ts/api'
import type { Target } from '@etcd-ts/client/key-tools'
import type { FlagSet } from '../../cli/flags.ts'
import { logLine } from '../../connection/environment.ts'
import type { Session } from '../../connection/session.ts'
import { hexBytes } from '../../output/pairs.ts'
import { badArguments } from '../../process/exit.ts'
import type { Io } from '../../process/io.ts'

const REPORT_EVERY_MS = 2000

/** Connects, with `--command-timeout` for each request. */
export async function targetOf(session: Session): Promise<Target> {
  // Requests that exceed a limit are split, so their failures are expected.
  const client = await session.connect(undefined, { warns: false })
  return (send) => send(client, { timeoutMs: session.timeoutMs })
}

/** `--rev`, or 0 for the current revision. */
export function revisionOf(flags: FlagSet): number {
  const revision = Number(flags.integer('rev'))
  if (revision < 0 || !Number.isSafeInteger(revision)) throw badArguments('--rev is out of range')
  return revision
}

export function isCompacted(error: unknown): boolean {
  return error instanceof Error && 'reason' in error && error.reason === 'compacted'
}

/** A key as it is, or in quotes if it needs an escape or has a space at either end. */
export function shownKey(key: Uint8Array, { hex }: Session): string {
  if (hex) return textOf(hexBytes(key))
  const text = textOf(key)
  if (/^[\w/.:-]+$/.test(text)) return text // most keys, and much faster
  const quoted = quote(key)
  return /\\|^"[ "]| "$/.test(quoted) ? quoted : text
}

/** Logs progress in whole lines, because the output may go to the same terminal. */
export function progressLog(io: Io, message: string): (keys: number, total?: number) => void {
  let reportedMs = performance.now()
  return (keys, total) => {
    if (performance.now() - reportedMs < REPORT_EVERY_MS) return
    reportedMs = performance.now()
    logLine(io, 'info', message, { keys, total })
  }
}
