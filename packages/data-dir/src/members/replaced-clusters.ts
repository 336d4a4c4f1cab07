/**
 * Records which clusters a restored one has replaced, directly or through earlier restores. The ids stand beside the membership
 * in the v2 store of its first snapshot, so they reach every member without a log entry.
 */
import { hexId, parseHexId } from '@etcd-ts/api'
import type { V2Store } from '@etcd-ts/v2store'

const REPLACED = '/0/replaced'
/** They are sent in a header. The oldest are dropped. */
const IDS_MAX = 100

/** Oldest first. */
export function replacedIdsIn(store: V2Store): bigint[] {
  if (!store.hasEntries(REPLACED)) return []
  return (store.fileAt(`${REPLACED}/ids`)?.value ?? '').split(',').flatMap((id) => parseHexId(id) ?? [])
}

/** Whether the cluster began with the data of its predecessor's members, and not with a backup. */
export function isRecovered(store: V2Store): boolean {
  return store.hasEntries(REPLACED) && store.fileAt(`${REPLACED}/recovered`)?.value === 'true'
}

export function recordReplacement(store: V2Store, ids: readonly bigint[], isRecovery: boolean): void {
  const all = [...new Set([...replacedIdsIn(store), ...ids])].slice(-IDS_MAX)
  if (all.length === 0) return
  store.set(`${REPLACED}/ids`, { value: all.map(hexId).join() })
  store.set(`${REPLACED}/recovered`, { value: String(isRecovery) })
}
