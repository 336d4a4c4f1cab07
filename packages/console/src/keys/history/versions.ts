/** Reads the version history of a key, which etcd keeps until compaction. */
import { bytesOf } from '@etcd-ts/api'
import { EtcdError, historyOf, range } from '@etcd-ts/client/web'
import { endOf } from '../../access/key-order.ts'
import { request } from '../../session/session.ts'
import { mayBeStale } from '../staleness.ts'

export interface Version {
  readonly revision: number
  /** 1 for the creation, 0 for a deletion. */
  readonly version: number
}

export interface Versions {
  /** Newest first. */
  readonly versions: readonly Version[]
  /** What precedes the list. `others` means that an earlier generation of the key may exist. */
  readonly before: 'more' | 'others' | 'compacted' | 'nothing'
}

const NONE_KNOWN: Versions = { versions: [], before: 'more' }

/** Walks back from revision `from`, with one request per version that is not in the earlier result `known`. */
export async function readVersions(
  key: string,
  from: number,
  countMax: number,
  known: Versions = NONE_KNOWN,
): Promise<Versions> {
  const versions: Version[] = []
  for (let revision = from; versions.length < countMax;) {
    const version = await versionAt(key, revision)
    if (version === 'compacted') return { versions, before: 'compacted' }
    if (version === undefined) return { versions, before: 'others' }
    const at = known.versions.findIndex((other) => other.revision === version.revision)
    if (at >= 0) return { versions: [...versions, ...known.versions.slice(at)], before: known.before }
    versions.push(version)
    if (version.version === 1) return { versions, before: 'others' }
    revision = version.revision - 1
  }
  return { versions, before: 'more' }
}

/** Reads all generations of a key, including deletions. This is slow, because the server scans its whole history. */
export async function readAllVersions(key: string): Promise<Versions> {
  const versions = await request(async (_, { core }) => {
    const versions: Version[] = []
    for await (const { kv } of historyOf(core, { key: bytesOf(key) }))
      versions.unshift({ revision: kv!.modRevision, version: kv!.version })
    return versions
  })
  return { versions, before: 'nothing' }
}

async function versionAt(key: string, revision: number): Promise<Version | 'compacted' | undefined> {
  const options = { revision, keysOnly: true, limit: 1, serializable: mayBeStale.peek() } as const
  try {
    const [entry] = await request((etcd) => etcd.list(range(key, endOf(key)), options).all())
    return entry
  } catch (error) {
    if (error instanceof EtcdError && error.reason === 'compacted') return 'compacted'
    throw error
  }
}
