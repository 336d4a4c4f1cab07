import type { Clock } from '@etcd-ts/platform'
import { HistoryHash, leftBy } from './hash.ts'
import { KeyValueReader } from './key-value.ts'
import type { HashKvResult } from './results.ts'
import { isTombstoneKey, readMain, readSub, revisionKey } from './revision-key.ts'
import type { Rows } from './rows.ts'
import { type Turns, endTurn, inTurns } from './turns.ts'

/** Rows of the bucket `meta`: the revision of the newest compaction that was asked for, and of the newest done. */
export const SCHEDULED = Buffer.from('scheduledCompactRev')
export const FINISHED = Buffer.from('finishedCompactRev')

/** Other work has a turn after this time, which is looked at now and then. */
const SLICE_MS = 2
/** Within a batch, a turn is followed by a rest that is so much longer. */
const REST_PER_WORK = 3
/** The backend hands all rows of a commit to LMDB in one turn. */
const COMMIT_ROWS = 2000
const ROWS_PER_LOOK = 32
const KEYS_PER_LOOK = 64
const KEYS_PER_SLICE_MAX = 32 * KEYS_PER_LOOK

export interface CompactionOptions {
  readonly clock: Clock
  /** Rows looked at between two pauses. */
  readonly batchRows: number
  readonly pauseMs: number
  readonly signal: AbortSignal
  /** Is called with the time that each turn has taken. */
  onStep(tookMs: number): void
}

/** A compaction stopped because its rows were replaced or the store is closing; it goes on with what comes then. */
export class CompactionStopped extends Error {
  override readonly name = 'CompactionStopped'
}

/** The result of a compaction. */
export interface CompactionDone {
  /** Of the history up to the revision, as it was before. */
  readonly hash: HashKvResult
  readonly removedRows: number
  /** The longest time that other work had to wait for the index. */
  readonly indexPauseMs: number
}

/**
 * Removes the rows that a compaction at `revision` makes unreadable, in batches. Then it removes them from the index, and
 * records that the compaction is done. A batch takes a few turns of the event loop, in none of which anything else reads rows.
 *
 * @param previous the revision of the previous compaction, or -1
 * @throws CompactionStopped
 */
export async function compactRows(
  rows: Rows,
  revision: number,
  previous: number,
  turns: Turns,
  options: CompactionOptions,
): Promise<CompactionDone> {
  const { backend, index } = rows
  const { clock, batchRows, pauseMs, signal } = options
  const reader = new KeyValueReader()
  const removed: Uint8Array[] = []
  let removedRows = 0
  let committedRows = 0
  const checkRunning = (): void => {
    if (signal.aborted) throw new CompactionStopped()
  }
  if (!(await index.deletions.written(revision, clock, signal))) throw new CompactionStopped()
  const hash = await turns.run(async () => {
    checkRunning()
    return new HistoryHash(index, revision, previous, await inTurns(leftBy(index, revision), clock))
  })
  const end = revisionKey(revision + 1)
  let from: Uint8Array | undefined = new Uint8Array(0)

  const isUnreadable = (key: Uint8Array, value: Uint8Array): boolean => {
    reader.readKey(value)
    const id = index.find(value, reader.keyAt, reader.keyLength)
    const main = readMain(key)
    // Deletions before the compaction go with what they ended.
    return (
      id === 0 ||
      (isTombstoneKey(key) && main < revision) ||
      !index.survives(id, main, readSub(key), revision)
    )
  }

  /** Goes on for one turn. @returns when that began, and the rows that it has looked at, up to `rowsMax` */
  const removeSome = (rowsMax: number): { beganMs: number; seen: number } => {
    checkRunning()
    const start = from!
    const beganMs = clock.monotonicMs()
    const endMs = beganMs + SLICE_MS
    let seen = 0
    from = undefined
    backend.scan('key', start, end, (key, value) => {
      const isLate = seen > 0 && seen % ROWS_PER_LOOK === 0 && clock.monotonicMs() >= endMs
      if (seen === rowsMax || isLate) {
        from = new Uint8Array(key)
        return false
      }
      seen++
      hash.add(key, value)
      if (isUnreadable(key, value)) removed.push(new Uint8Array(key))
      return true
    })
    for (const key of removed) backend.delete('key', key)
    removedRows += removed.length
    removed.length = 0
    options.onStep(clock.monotonicMs() - beganMs)
    return { beganMs, seen }
  }

  // The pause of a batch is spread over its turns, and gets longer if they are many: at first V8 has not optimized this code yet.
  for (let left = batchRows, restedMs = 0; from !== undefined;) {
    const { beganMs, seen } = await turns.run(() => removeSome(left))
    if (from === undefined) break
    left -= seen
    const endedMs = clock.monotonicMs()
    const restMs = left > 0 ? Math.min(pauseMs, REST_PER_WORK * (endedMs - beganMs)) : pauseMs - restedMs
    const isCommitDue = removedRows - committedRows >= COMMIT_ROWS
    if (isCommitDue) committedRows = removedRows
    await Promise.all([endTurn(clock, beganMs + SLICE_MS, restMs, signal), isCommitDue && backend.commit()])
    restedMs = left > 0 ? restedMs + clock.monotonicMs() - endedMs : 0
    if (left === 0) left = batchRows
  }
  const indexPauseMs = await turns.run(() => compactIndex(rows, revision, clock, signal))
  checkRunning()
  backend.put('meta', FINISHED, revisionKey(revision))
  await backend.commit()
  return { hash: { hash: hash.value, revision, compactRevision: previous }, removedRows, indexPauseMs }
}

/** Rests as long as it works: the other members compact at the same time, and may share this machine. @returns its longest turn */
async function compactIndex(
  { index }: Rows,
  revision: number,
  clock: Clock,
  signal: AbortSignal,
): Promise<number> {
  let longestMs = 0
  let startedMs = clock.monotonicMs()
  const pause = async (): Promise<void> => {
    longestMs = Math.max(longestMs, clock.monotonicMs() - startedMs)
    if (!(await clock.sleep(SLICE_MS, signal))) throw new CompactionStopped()
    startedMs = clock.monotonicMs()
  }
  for (let id = 1; id !== 0;) {
    const first = id
    do id = index.compact(id, KEYS_PER_LOOK, revision)
    while (id !== 0 && id - first < KEYS_PER_SLICE_MAX && clock.monotonicMs() - startedMs < SLICE_MS)
    await pause()
  }
  for (let place = index.tidy(0); place !== undefined; place = index.tidy(place)) await pause()
  return longestMs
}
