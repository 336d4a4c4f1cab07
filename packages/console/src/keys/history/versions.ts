/** What a key was before. etcd keeps all its versions until they are compacted. */
import { bytesOf } from '@etcd-ts/api'
import { EtcdError, historyOf, range } from '@etcd-ts/client/web'
import { endOf } from '../../rights/key-order.ts'
import { ask } from '../../session/session.ts'

/** A change of a key, without the value. */
export interface Version {
  /** Of the store, at which the key was written so. */
  readonly revision: number
  /** 1 for the one that created it; 0 for a deletion. */
  readonly version: number
}

export interface Versions {
  /** The newest one first. */
  readonly versions: readonly Version[]
  /**
   * What is before them: more, perhaps another key of this name that has been deleted, what has been compacted, or nothing that
   * is still known.
   */
  readonly before: 'more' | 'others' | 'compacted' | 'nothing'
}

const NONE_KNOWN: Versions = { versions: [], before: 'more' }

/**
 * Steps back from one version to the one before it.
 *
 * @param from revision of the store to begin at
 * @param known what has been read before, of which nothing is read again
 */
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

/** Reads everything that is known of a key, deletions too. That takes time: the store looks through its whole history. */
export async function readAllVersions(key: string): Promise<Versions> {
  const versions = await ask(async (_, { core }) => {
    const versions: Version[] = []
    for await (const { kv } of historyOf(core, { key: bytesOf(key) }))
      versions.unshift({ revision: kv!.modRevision, version: kv!.version })
    return versions
  })
  return { versions, before: 'nothing' }
}

async function versionAt(key: string, revision: number): Promise<Version | 'compacted' | undefined> {
  const options = { revision, keysOnly: true, limit: 1 } as const
  try {
    const [entry] = await ask((etcd) => etcd.list(range(key, endOf(key)), options).all())
    return entry
  } catch (error) {
    if (error instanceof EtcdError && error.reason === 'compacted') return 'compacted'
    throw error
  }
}
