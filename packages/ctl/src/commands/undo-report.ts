import { type Skip, WriteError } from '@etcd-ts/client/key-tools'
import type { Connected } from '../connection/client-command.ts'
import { counted } from '../output/counted.ts'
import { display, type Views } from '../output/display.ts'
import { shownKey, SKIP_TEXTS } from './keys/common.ts'

/** What an undo has done so far. */
export class UndoReport {
  readonly counts = { restored: 0, conflict: 0, expired: 0, denied: 0, tooLarge: 0 }
  readonly #skipped: { key: Uint8Array; skip: Skip }[] = []

  readonly add = (key: Uint8Array, result: 'restored' | Skip): void => {
    this.counts[result]++
    // A copy, because the key shares its buffer with a whole page of values.
    if (result !== 'restored') this.#skipped.push({ key: Uint8Array.from(key), skip: result })
  }

  get keys(): number {
    return this.counts.restored + this.#skipped.length
  }

  get views(): Views {
    const { restored, expired } = this.counts
    return {
      simple: () => `${counted(restored, 'key')} restored\n`,
      json: () => `${JSON.stringify({ restored, refused: this.#skipped.length - expired, expired })}\n`,
    }
  }

  /** @param error what has stopped the undo */
  print({ io, session }: Connected, error?: unknown): void {
    const unknown =
      error instanceof WriteError && error.cause.outcome === 'unknown' ? (error as WriteError).edits : []
    if (error !== undefined && this.keys + unknown.length === 0) return
    display(io, session.format, this.views)
    for (const { key, skip } of this.#skipped)
      io.err(`! ${shownKey(key, session)} (skipped: ${SKIP_TEXTS[skip]})\n`)
    if (this.counts.expired > 0) io.err(`${counted(this.counts.expired, 'key')} skipped: lease expired\n`)
    for (const { key } of unknown) io.err(`? ${shownKey(key, session)}\n`)
    if (unknown.length > 0)
      io.err(`Of the ${unknown.length} marked with ?, either all or none were restored.\n`)
  }
}

/** The client's own error, whose text is etcd's. */
export function callErrorOf(error: unknown): unknown {
  return error instanceof WriteError ? error.cause.cause : error
}
