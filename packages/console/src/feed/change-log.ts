/** Condenses watch events into a short list in which heartbeats do not displace the other changes. */
import type { KeyEvent } from './key-event.ts'

/** The latest event of one type on one key. */
export interface Change extends KeyEvent {
  /** The number of such events in a row, without a pause of `PAUSE_MS`. */
  readonly times: number
  /** When it was added, in Unix milliseconds. */
  readonly seenMs: number
}

/** The keys of one folder that are updated again and again. */
export interface Heartbeats {
  readonly folder: string
  readonly keys: number
  readonly latest: Change
}

export interface Digest {
  /** Newest first. */
  readonly changes: readonly Change[]
  /** The folders with the most keys first. */
  readonly heartbeats: readonly Heartbeats[]
}

/** Twice the number of nodes in the largest Kubernetes cluster. */
const KEPT_MAX = 10_000
const PAUSE_MS = 120_000
/** A key is a heartbeat after this many updates in a row. */
const TIMES_SURE = 10
/** Signs of a heartbeat. One alone may as well be a rollout, or the edit of an old key. */
const TIMES_MIN = 3
const VERSION_MIN = 100
const KUBERNETES_LEASE = /^\/registry\/(?:master)?leases\//
/** So few heartbeats displace little, and stay among the other changes. */
const UNGROUPED_MAX = 3

export class ChangeLog {
  /** By type and key, oldest first. */
  readonly #changes: Map<string, Change>

  constructor(changes: Iterable<[string, Change]> = []) {
    this.#changes = new Map(changes)
  }

  add(events: readonly KeyEvent[], nowMs: number): void {
    for (const event of events) {
      const id = `${event.type} ${event.key}`
      const before = this.#changes.get(id)
      const times = before !== undefined && nowMs - before.seenMs < PAUSE_MS ? before.times + 1 : 1
      this.#changes.delete(id)
      this.#changes.set(id, { ...event, times, seenMs: nowMs })
    }
    for (const id of this.#changes.keys()) {
      if (this.#changes.size <= KEPT_MAX) break
      this.#changes.delete(id)
    }
  }

  /** A new log with some of the changes. */
  filter(isMeant: (change: Change) => boolean): ChangeLog {
    return new ChangeLog([...this.#changes].filter(([, change]) => isMeant(change)))
  }

  /** All changes, newest first. */
  newest(): Change[] {
    return [...this.#changes.values()].reverse()
  }

  /** All changes, with the heartbeats set apart. The creation of such a key is left out. */
  digest(nowMs: number): Digest {
    const all = this.newest()
    const beating = heartbeatsAmong(all, nowMs)
    if (beating.length <= UNGROUPED_MAX) return { changes: all, heartbeats: [] }
    const folders = new Map<string, Heartbeats>()
    for (const change of beating) {
      const folder = folderOf(change)
      const { keys = 0, latest = change } = folders.get(folder) ?? {}
      folders.set(folder, { folder, keys: keys + 1, latest })
    }
    const grouped = new Set(beating.map(({ key }) => key))
    return {
      changes: all.filter(({ type, key }) => type === 'deleted' || !grouped.has(key)),
      // Not by time, or the lines would keep trading places.
      heartbeats: [...folders.values()].sort((a, b) => b.keys - a.keys || (a.folder < b.folder ? -1 : 1)),
    }
  }
}

function heartbeatsAmong(changes: readonly Change[], nowMs: number): Change[] {
  const updates = changes.filter(({ type, seenMs }) => type === 'changed' && nowMs - seenMs < PAUSE_MS)
  const signsOf = ({ times, version }: Change): number =>
    Number(times >= TIMES_MIN) + Number(version >= VERSION_MIN)
  const suspects = new Map<string, number>()
  for (const folder of updates.filter(signsOf).map(folderOf))
    suspects.set(folder, (suspects.get(folder) ?? 0) + 1)
  return updates.filter((change) => {
    if (change.times >= TIMES_SURE || KUBERNETES_LEASE.test(change.key)) return true
    const isInCrowd = (suspects.get(folderOf(change)) ?? 0) > UNGROUPED_MAX
    return signsOf(change) >= (isInCrowd ? 1 : 2)
  })
}

function folderOf({ key }: Change): string {
  return key.slice(0, key.lastIndexOf('/') + 1)
}
