/**
 * Determines whether a cluster's history is still that of the backups. A restored cluster can have the same id, a
 * higher revision and even the same last change, so only the hash of the history is conclusive.
 */
import { ApiError, type mvccpb } from '@etcd-ts/api'
import { CompactedError } from '@etcd-ts/client'
import { type Backups, type Position, hashSaved } from '@etcd-ts/data-dir'
import { logLine } from '../connection/environment.ts'
import { fileErrorText } from '../process/file-error.ts'
import { type KeepOptions, isCompacted, newest, watchAfter } from './keeping.ts'
import { hashOfMember } from './member-hash.ts'

export type History =
  /** The backups restore the state that the cluster had at that revision. */
  | 'same'
  /** The cluster was replaced or restored. */
  | 'different'
  /** The revisions needed for the comparison are compacted. */
  | 'compacted'
  /** The backups could not be read. That proves neither that they are corrupt nor that they are intact. */
  | 'unchecked'

/** Whether `now` cannot be a later position of the cluster that was at `saved`. */
export function contradicts(now: Position, saved: Position): boolean {
  return now.clusterId !== saved.clusterId || now.revision < saved.revision
}

/**
 * @param saved the latest position that the backups can restore
 * @throws ApiError, RpcError if no member responds
 */
export async function compareHistory(
  options: KeepOptions,
  backups: Backups,
  saved: Position,
): Promise<History> {
  // The member that serves this read has applied all compactions. Others may lag, so one matching hash suffices.
  const now = await newest(options)
  if (contradicts(now, saved)) return 'different'
  const compareAt = (revision: number, unsaved: readonly mvccpb.Event[]): Promise<History> =>
    compareMembers(options, backups, {
      revision,
      savedRevision: saved.revision,
      newestRevision: now.revision,
      unsaved,
    })
  const history = await compareAt(saved.revision, [])
  if (history !== 'compacted' || now.revision === saved.revision) return history
  // A compaction at exactly the saved revision hides its hash but no later change, so compare at the next revision.
  const next = await changesAfter(options, saved.revision)
  return next === undefined ? 'compacted' : compareAt(saved.revision + 1, next)
}

/** The revision at which to compare. */
interface Point {
  readonly revision: number
  /** The end of the backups. */
  readonly savedRevision: number
  /** The cluster's current revision. */
  readonly newestRevision: number
  /** The changes between the end of the backups and `revision`. */
  readonly unsaved: readonly mvccpb.Event[]
}

/** Returns the first complete revisions after `revision`, which must exist. @returns undefined if they are compacted */
async function changesAfter(
  options: KeepOptions,
  revision: number,
): Promise<readonly mvccpb.Event[] | undefined> {
  const watcher = watchAfter(options, revision)
  try {
    for await (const { events } of watcher) if (events.length > 0) return events
    throw new Error('the watch has ended')
  } catch (error) {
    if (error instanceof CompactedError) return undefined
    throw error
  } finally {
    watcher.cancel()
  }
}

async function compareMembers(options: KeepOptions, backups: Backups, point: Point): Promise<History> {
  let history: History | undefined
  let failure: unknown
  for (const endpoint of options.client.endpoints) {
    try {
      const found = await compareMember(options, backups, endpoint, point)
      if (found !== 'different') return found
      history = found
    } catch (error) {
      failure = error
    }
  }
  options.signal.throwIfAborted()
  if (history === undefined) throw failure
  return history
}

async function compareMember(
  options: KeepOptions,
  backups: Backups,
  endpoint: string,
  { revision, savedRevision, newestRevision, unsaved }: Point,
): Promise<History> {
  // etcd 3.4 serves the hash at the compaction revision only if the request is for the latest revision.
  let member = newestRevision === revision ? await hashOfMember(options, endpoint, 0) : undefined
  const isNewest = member?.revision === revision
  try {
    if (member === undefined || !isNewest) member = await hashOfMember(options, endpoint, revision)
  } catch (error) {
    if (error instanceof ApiError && error.reason === 'compacted') return 'compacted'
    throw error
  }
  try {
    if ((await hashSaved(backups, savedRevision, member, unsaved)) === member.hash) return 'same'
  } catch (error) {
    logLine(options.io, 'error', 'failed to check the backups; retrying', { error: fileErrorText(error) })
    return 'unchecked'
  }
  // At the compaction revision, members return the hash computed by the compaction, which covers different rows.
  return !isNewest && revision > 1 && (await isCompacted(options, revision - 1)) ? 'compacted' : 'different'
}
