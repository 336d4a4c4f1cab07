/**
 * The membership and the cluster version are stored twice. etcd 3.4 and 3.5 read them from the v2 store in a
 * snapshot, and later releases from the backend.
 */
import { hexId } from '@etcd-ts/api'
import type { Bucket, RowEditor } from '@etcd-ts/backend'
import type { V2Store } from '@etcd-ts/v2store'
import { type Member, attributesJson, memberJson, parseMember, raftAttributesJson } from './member.ts'

export interface ClusterState {
  readonly members: readonly Member[]
  readonly removed: readonly bigint[]
  /** `X.Y.0`; undefined until the cluster has decided on one. */
  readonly version: string | undefined
}

export type Rows = Pick<RowEditor, 'get' | 'range'>

const VERSION_KEY = Buffer.from('clusterVersion')

export function readClusterVersion(rows: Pick<Rows, 'get'>): ClusterState['version'] {
  const version = rows.get('cluster', VERSION_KEY)
  return version && textOf(version)
}

export function readClusterState(rows: Rows): ClusterState {
  return {
    members: rows.range('members').map(([, json]) => parseMember(textOf(json))),
    removed: rows.range('members_removed').map(([id]) => BigInt(`0x${textOf(id)}`)),
    version: readClusterVersion(rows),
  }
}

/** Makes the backend's rows equal to `state`. Writes only those that differ. */
export function writeClusterState(rows: RowEditor, { members, removed, version }: ClusterState): void {
  replaceRows(rows, 'members', new Map(members.map((member) => [hexId(member.id), memberJson(member)])))
  replaceRows(rows, 'members_removed', new Map(removed.map((id) => [hexId(id), 'removed'])))
  if (version === readClusterVersion(rows)) return
  if (version === undefined) rows.delete('cluster', VERSION_KEY)
  else rows.put('cluster', VERSION_KEY, Buffer.from(version))
}

function replaceRows(rows: RowEditor, bucket: Bucket, missing: Map<string, string>): void {
  for (const [key, value] of rows.range(bucket)) {
    const wanted = missing.get(textOf(key))
    if (wanted === undefined) rows.delete(bucket, key)
    else if (wanted === textOf(value)) missing.delete(textOf(key))
  }
  for (const [key, value] of missing) rows.put(bucket, Buffer.from(key), Buffer.from(value))
}

/**
 * Makes the v2 store's `/0` equal to `state`. Writes only the nodes that differ, because each write advances the
 * store's index, which clients see.
 */
export function writeV2ClusterState(store: V2Store, { members, removed, version }: ClusterState): void {
  const keepOnly = (path: string, names: readonly string[]): void => {
    for (const name of store.namesIn(path)) {
      if (!names.includes(name)) store.delete(`${path}/${name}`, { dir: true, recursive: true })
    }
  }
  const set = (path: string, value: string): void => {
    if (store.fileAt(path)?.value !== value) store.set(path, { value })
  }
  keepOnly('/0', ['members', 'removed_members', ...(version === undefined ? [] : ['version'])])
  keepOnly(
    '/0/members',
    members.map(({ id }) => hexId(id)),
  )
  keepOnly('/0/removed_members', removed.map(hexId))
  for (const member of members) {
    const path = `/0/members/${hexId(member.id)}`
    set(`${path}/raftAttributes`, raftAttributesJson(member))
    if (member.clientUrls.length > 0) set(`${path}/attributes`, attributesJson(member))
  }
  for (const id of removed) set(`/0/removed_members/${hexId(id)}`, '')
  if (version !== undefined) set('/0/version', version)
}

function textOf(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString('utf8')
}
