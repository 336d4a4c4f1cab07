import type { Entry, HardState, SnapshotRecord } from './frame.ts'
import { WalError } from './wal-error.ts'

const ENTRY_TYPE_MAX = 2

/**
 * Validates an append before any of it is encoded, because a partly encoded batch would break the CRC chain.
 *
 * @throws WalError `misuse`
 */
export function checkAppend(
  lastIndex: number,
  entries: readonly Entry[],
  snapshot: SnapshotRecord | undefined,
): void {
  if (snapshot !== undefined && snapshot.index > 0 && snapshot.confState === undefined) {
    throw new WalError('misuse', `wal: the snapshot point of index ${snapshot.index} has no conf state`)
  }
  const first = entries[0]
  if (first === undefined) return
  const before = Math.max(lastIndex, snapshot?.index ?? 0)
  if (first.index > before + 1) throw cannotFollow(first, before)
  for (let i = 0; i < entries.length; i++) {
    const entry = entries[i]!
    if (entry.index !== first.index + i) throw cannotFollow(entry, first.index + i - 1)
    if (entry.type < 0 || entry.type > ENTRY_TYPE_MAX) {
      throw new WalError('misuse', `wal: entry ${entry.index} is of unknown type ${entry.type}`)
    }
  }
}

/** No writer, not even a repair, may take back a term or a vote. @throws WalError `misuse` */
export function checkHardState(before: HardState, { term, vote }: HardState): void {
  if (term > before.term || (term === before.term && (before.vote === 0n || vote === before.vote))) return
  throw new WalError('misuse', `wal: the hard state takes back term ${before.term}, or the vote in it`)
}

function cannotFollow(entry: Entry, before: number): WalError {
  return new WalError('misuse', `wal: entry ${entry.index} cannot follow entry ${before}`)
}
