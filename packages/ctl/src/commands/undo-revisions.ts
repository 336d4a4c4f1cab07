import { ApiError, mvccpb } from '@etcd-ts/api'
import { historyOf, type KeyRange } from '@etcd-ts/client'
import type { Connected } from '../connection/client-command.ts'
import { Progress } from './check/progress.ts'

/** How many keys of a range one revision has changed. */
export interface RevisionSummary {
  readonly revision: number
  deleted: number
  written: number
}

const LATEST = 3
const LARGEST = 3
const BACKLOG_MAX = 1000

/** The latest and the largest changes that can still be undone, oldest first. Deletions rank above writes. */
export async function notableRevisions(
  { client, session, io }: Connected,
  range: KeyRange,
): Promise<RevisionSummary[]> {
  const read = (revision: number) =>
    client.kv.range({ key: range.key, countOnly: true, revision: BigInt(revision) }, session)
  const { header } = await read(0)
  let progress: Progress | undefined
  let summaries: RevisionSummary[] = []
  for await (const { type, kv } of historyOf(client, range)) {
    const revision = kv!.modRevision
    if (summaries.at(-1)?.revision !== revision) summaries.push({ revision, deleted: 0, written: 0 })
    summaries.at(-1)![type === mvccpb.EventType.DELETE ? 'deleted' : 'written']++
    if (summaries.length < BACKLOG_MAX) continue
    summaries = notable(summaries)
    if (io.errIsTerminal) (progress ??= new Progress(io, header!.revision, 'err')).show(revision)
  }
  progress?.erase()
  const undoable: RevisionSummary[] = []
  for (const summary of notable(summaries)) {
    try {
      await read(summary.revision - 1)
      undoable.push(summary)
    } catch (error) {
      if (!(error instanceof ApiError && error.reason === 'compacted')) throw error
    }
  }
  return undoable
}

function notable(all: readonly RevisionSummary[]): RevisionSummary[] {
  const largest = all
    .toSorted((a, b) => b.deleted - a.deleted || b.written - a.written || b.revision - a.revision)
    .slice(0, LARGEST)
  return all.filter((summary, at) => at >= all.length - LATEST || largest.includes(summary))
}
