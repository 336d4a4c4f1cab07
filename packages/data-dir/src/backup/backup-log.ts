/** Filters a member's log for a backup, removing the entries that describe its cluster. */
import { decodeProposal, raftpb } from '@etcd-ts/api'
import type { Entry } from '@etcd-ts/wal'

/** The key under which a member publishes its name and client URLs. */
const ATTRIBUTES = /^\/0\/members\/[0-9a-fA-F]{1,16}\/attributes/

export interface BackupLog {
  readonly entries: readonly Entry[]
  /** Maps an index of the original log to the filtered one. An omitted entry maps to its predecessor. */
  readonly indexOf: (index: number) => number
}

/**
 * Omits configuration changes, member attributes and, unless `withV3`, v3 requests. The remaining entries are
 * renumbered consecutively.
 *
 * @param note called with etcd's log line for each omitted entry
 */
export function backupLog(
  entries: readonly Entry[],
  { withV3, note }: { withV3: boolean; note: (text: string) => void },
): BackupLog {
  const kept: Entry[] = []
  const dropped: number[] = []
  const first = entries[0]?.index ?? 0
  for (const entry of entries) {
    const reason = reasonToDrop(entry, withV3)
    if (reason !== undefined) {
      note(`ignoring ${reason}`)
      dropped.push(entry.index)
    } else kept.push({ ...entry, index: first + kept.length })
  }
  const indexOf = (index: number): number => index - dropped.filter((other) => other <= index).length
  return { entries: kept, indexOf }
}

function reasonToDrop({ type, data }: Entry, withV3: boolean): string | undefined {
  if (type !== raftpb.EntryType.EntryNormal) return 'EntryConfChange raft entry'
  if (data === undefined || data.length === 0) return undefined
  const proposal = decodeProposal(data)
  if (proposal.kind === 'v2') {
    const { Method: method, Path: path } = proposal.request
    const isAttributes = method === 'PUT' && ATTRIBUTES.test(path)
    return isAttributes ? `member attribute update on ${path}` : undefined
  }
  if (proposal.request.clusterMemberAttrSet !== undefined) return 'member attribute update'
  return withV3 || proposal.request.header === undefined ? undefined : 'v3 raft entry'
}
