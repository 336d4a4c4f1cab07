import { quote, textOf } from '@etcd-ts/api'
import type { Skip, Target } from '@etcd-ts/client/key-tools'
import type { FlagSet } from '../../cli/flags.ts'
import { logLine } from '../../connection/environment.ts'
import type { Session } from '../../connection/session.ts'
import { counted } from '../../output/counted.ts'
import { hexBytes } from '../../output/pairs.ts'
import { ExitCode, ExitError, badArguments } from '../../process/exit.ts'
import type { Io } from '../../process/io.ts'

const REPORT_EVERY_MS = 2000

export const SKIP_TEXTS: Readonly<Record<Skip, string>> = {
  expired: 'its lease does not exist',
  conflict: 'modified after the plan',
  denied: 'permission denied',
  tooLarge: 'exceeds --max-request-bytes',
}

/** @throws ExitError if keys were skipped, other than for an expired lease */
export function checkSkips(
  { conflict, denied, tooLarge }: Readonly<Record<Skip, number>>,
  conflictText: string,
): void {
  const lines = [
    conflict > 0 && conflictText,
    denied > 0 &&
      `etcdserver: permission denied for ${counted(denied, 'key')}; writing a key requires read and write permission on it, and write permission on the other keys of its lease`,
    tooLarge > 0 &&
      `etcdserver: request is too large for ${counted(tooLarge, 'key')}; raise --max-request-bytes`,
  ].filter(Boolean)
  if (lines.length > 0) throw new ExitError(ExitCode.Error, lines.join('\n'))
}

/** Connects, with `--command-timeout` for each request. */
export async function targetOf(session: Session, endpoints?: readonly string[]): Promise<Target> {
  // Requests that exceed a limit are split, so their failures are expected.
  const client = await session.connect(endpoints, { warns: false })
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
