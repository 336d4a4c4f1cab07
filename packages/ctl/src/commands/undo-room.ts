/**
 * An undo on a full store. The values to restore are history, so writing them takes their space a second time, and the
 * compaction that frees it discards them. A file holds them in between.
 */
import { existsSync } from 'node:fs'
import { rm } from 'node:fs/promises'
import { ApiError, etcdserverpb, hexId, type mvccpb } from '@etcd-ts/api'
import { changesBetween } from '@etcd-ts/client'
import { diagnose, type MemberFacts } from '@etcd-ts/client/diagnostics'
import type { Client, KeyChange, KeyRange } from '@etcd-ts/client'
import { expiryCheck, isAsWanted, restoreKeys } from '@etcd-ts/client/key-tools'
import { callErrorText } from '../connection/call-error.ts'
import type { Connected } from '../connection/client-command.ts'
import { pageFetcher } from '../connection/http-page.ts'
import { isPrefixFull } from '../hints/prefix-full.ts'
import { counted } from '../output/counted.ts'
import { humanSize } from '../output/size.ts'
import { ExitCode, ExitError } from '../process/exit.ts'
import { Progress } from './check/progress.ts'
import { base64, saveChanges, savedChanges } from './undo-file.ts'
import { callErrorOf, UndoReport } from './undo-report.ts'

/** About what the quota counts for a revision, apart from its key and value. */
const ROW_BYTES = 45
/** History is kept only if the store then stays below this share of its quota. */
const FULL_SHARE = 0.95
const BATCH_KEYS = 100
const LARGER_QUOTA = 'Delete other keys, or restart the members with a larger --quota-backend-bytes.'
const LARGER_LIMIT =
  "The undo is incomplete: the rejected transaction wrote nothing. To make room in that prefix, run 'etcdctl compaction\n" +
  "REVISION --physical', which permanently discards the history of ALL keys, or raise the limit in --quota-prefix-bytes."

interface Plan {
  readonly changes: () => AsyncIterable<KeyChange>
  readonly keys: number
  /** The size of the values that remain to be written. */
  readonly bytes: number
}

export function isNoSpace(error: unknown): error is ApiError {
  return error instanceof ApiError && error.reason === 'noSpace'
}

/** Continues from the file at `path` if an earlier run has left it, and removes it once all keys are restored. */
export async function undoMakingRoom(
  connected: Connected,
  range: KeyRange,
  from: bigint,
  path: string,
): Promise<UndoReport> {
  const { client, session, io } = connected
  const { header } = await client.kv.range({ key: range.key, countOnly: true }, session)
  const heading = JSON.stringify({
    cluster: hexId(header!.clusterId),
    key: base64(range.key),
    rangeEnd: range.rangeEnd && base64(range.rangeEnd),
    revision: Number(from),
  })
  io.err(`${existsSync(path) ? 'Continuing from' : 'Saving the values to'} ${path}\n`)
  if (!existsSync(path))
    await saveChanges(path, heading, ifFitting(connected, changesBetween(client.kv, range, { from })))
  const plan = await planOf(client, () => savedChanges(path, heading))
  const report = await restoreInStages(connected, plan, from).catch((error: unknown) => {
    const lines = [
      callErrorText(error),
      ...(isNoSpace(error) ? [LARGER_QUOTA] : []),
      ...(isPrefixFull(error) ? [LARGER_LIMIT] : []),
      ...(error instanceof ApiError && error.reason === 'permissionDenied'
        ? ['--make-room requires the root role.']
        : []),
      `Keep ${path}, which may have the only copy of the values. Run this command again to continue.`,
    ]
    throw new ExitError(ExitCode.Error, lines.join('\n'))
  })
  if (report.counts.restored === plan.keys) await rm(path)
  else io.err(`The values of the skipped keys remain in ${path}\n`)
  return report
}

/** No history is discarded for keys that are already restored, or will be skipped. */
async function planOf(client: Client, changes: Plan['changes']): Promise<Plan> {
  const plan = { changes, keys: 0, bytes: 0 }
  const isExpired = expiryCheck((send) => send(client))
  for await (const { key, before } of pendingOf(client, changes(), () => plan.keys++)) {
    plan.keys++
    if (!before?.lease || !(await isExpired(before.lease))) plan.bytes += sizeOf(key, before)
  }
  return plan
}

/** Passes the changes on. @throws ExitError at their end if no compaction could make room, which etcd does not tell */
async function* ifFitting(
  connected: Connected,
  changes: AsyncIterable<KeyChange>,
): AsyncGenerator<KeyChange> {
  let growthBytes = 0
  for await (const change of changes) {
    growthBytes += sizeOf(change.key, change.before) - sizeOf(change.key, change.after)
    yield change
  }
  for (const { report, quotaBytes = Infinity } of await membersOf(connected)) {
    const bytes = growthBytes + (report ? report.inUseBytes - report.historyBytes : 0)
    if (bytes <= quotaBytes) continue
    const text = `even without history, the undo would exceed the quota by ${humanSize(bytes - quotaBytes)}; nothing was changed`
    throw new ExitError(ExitCode.Error, `${text}\n${LARGER_QUOTA}`)
  }
}

/** Discards no history, then that before `from`, then all, until the values fit. */
async function restoreInStages(connected: Connected, plan: Plan, from: bigint): Promise<UndoReport> {
  for (const revision of [undefined, from]) {
    if (revision !== undefined) await compact(connected, revision)
    const members = await membersOf(connected)
    // The members have the same data, but some may still be compacting.
    const usedBytes = Math.min(...members.map(({ countedBytes }) => countedBytes))
    if (
      plan.bytes > 0 &&
      members.some(({ quotaBytes = Infinity }) => usedBytes + plan.bytes > FULL_SHARE * quotaBytes)
    )
      continue
    const { isFull, report } = await restore(connected, plan)
    if (!isFull) return report
  }
  // The values that a round overwrites become history, so the next one may get further.
  for (let restored = -1; ;) {
    const members = await membersOf(connected)
    await compact(connected, BigInt(Math.max(...members.map(({ revision }) => revision))))
    const { isFull, report } = await restore(connected, plan)
    if (!isFull) return report
    if (report.counts.restored <= restored) throw new ApiError('noSpace')
    restored = report.counts.restored
  }
}

async function compact(connected: Connected, revision: bigint): Promise<void> {
  const { client, io } = connected
  io.err(`Discarding the history before revision ${revision}\n`)
  await client.kv.compact({ revision, physical: true }).catch((error: unknown) => {
    if (!(error instanceof ApiError && error.reason === 'compacted')) throw error
  })
  for (const { report, endpoint } of await membersOf(connected)) {
    if (report !== undefined) continue
    io.err(`Defragmenting ${endpoint}\n`)
    await client.maintenance.defragment(endpoint)
  }
}

/** Clears the NOSPACE alarm if there are values to write, and writes until the store is full. */
async function restore(connected: Connected, plan: Plan): Promise<{ report: UndoReport; isFull: boolean }> {
  const { client, session, io } = connected
  for (const alarm of (await client.maintenance.alarms(session)).alarms)
    if (plan.bytes > 0 && alarm.alarm === etcdserverpb.AlarmType.NOSPACE)
      await client.maintenance.disarm(alarm, session)
  const report = new UndoReport()
  const progress = io.errIsTerminal && plan.keys > BATCH_KEYS ? new Progress(io, plan.keys, 'err') : undefined
  const onResult: UndoReport['add'] = (key, result) => {
    report.add(key, result)
    if (report.keys % BATCH_KEYS === 0) progress?.show(report.keys)
  }
  try {
    await restoreKeys((send) => send(client), pendingOf(client, plan.changes(), onResult), onResult).finally(
      () => progress?.erase(),
    )
    return { report, isFull: false }
  } catch (error) {
    if (!isNoSpace(callErrorOf(error))) {
      report.print(connected, error)
      throw callErrorOf(error)
    }
    io.err(`The store is full after ${report.counts.restored} of ${counted(plan.keys, 'key')}\n`)
    return { report, isFull: true }
  }
}

/**
 * Reports the keys that have their old value or have changed since they were saved, and yields the rest. A full store
 * would reject even a transaction whose compares fail.
 */
async function* pendingOf(
  client: Client,
  changes: AsyncIterable<KeyChange>,
  onResult: UndoReport['add'],
): AsyncGenerator<KeyChange> {
  for await (const batch of batchesOf(changes)) {
    const reads = await Promise.all(batch.map(({ key }) => client.kv.range({ key })))
    for (const [at, change] of batch.entries()) {
      const [current] = reads[at]!.kvs
      if (isAsWanted(current, change.before)) onResult(change.key, 'restored')
      else if ((current?.modRevision ?? 0) === change.after?.modRevision) yield change
      else onResult(change.key, 'conflict')
    }
  }
}

async function* batchesOf(changes: AsyncIterable<KeyChange>): AsyncGenerator<KeyChange[]> {
  const batch: KeyChange[] = []
  for await (const change of changes) if (batch.push(change) === BATCH_KEYS) yield batch.splice(0)
  yield batch
}

/** The members that respond. @throws Error if none does */
async function membersOf({ client, session }: Connected): Promise<(MemberFacts & { endpoint: string })[]> {
  const { members } = await diagnose(client, {
    comparesHashes: false,
    timeoutMs: session.timeoutMs,
    fetchPage: pageFetcher(session.tls),
  })
  const responding = members.flatMap(({ facts, endpoint }) =>
    facts && endpoint ? { ...facts, endpoint } : [],
  )
  if (responding.length === 0) throw new Error("no member reports its size; run 'etcdctl doctor'")
  return responding
}

function sizeOf(key: Uint8Array, kv: mvccpb.KeyValue | undefined): number {
  return kv === undefined ? 0 : ROW_BYTES + key.length + kv.value.length
}
