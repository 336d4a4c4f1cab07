import { SortedMap } from '@etcd-ts/platform'
import { V2Code, V2Error } from './v2-error.ts'
import type { V2Event } from './v2-event.ts'
import { compareUtf8, isHiddenBelow, pathsBelow } from './path.ts'
import { type EventReader, UnreadEvents } from './unread-events.ts'

const UNREAD_MAX = 100

export interface V2WatchOptions {
  readonly recursive: boolean
  /** Whether to keep delivering events, instead of ending after the first. */
  readonly stream: boolean
  /** The first index to deliver, which may be in the past; 0 means future events only. */
  readonly sinceIndex: number
}

/**
 * Why a watcher ended:
 *
 * - `overrun`: its unread events exceeded the count or size limit.
 * - `recovered`: a snapshot replaced the store.
 * - `done`: it received its single event, live or from the history.
 * - `closed`: its owner closed it.
 */
export type V2WatchEnd = 'overrun' | 'recovered' | 'done' | 'closed'

/** Buffers the events of one watch, up to `UNREAD_MAX`, until the client reads them. */
export class V2Watcher implements EventReader {
  readonly path: string
  readonly recursive: boolean
  readonly stream: boolean
  readonly sinceIndex: number
  /** The store's index when the watch started. */
  readonly startIndex: number
  /**
   * Called when an event is available or the watcher has ended. It runs in the middle of a store mutation, so it must
   * neither throw nor call the store.
   */
  onReady: (() => void) | undefined
  readonly #unread: V2Event[] = []
  readonly #leave: (watcher: V2Watcher) => void
  readonly #readers: Set<EventReader> | undefined
  #end: V2WatchEnd | undefined

  /** @param readers contains this watcher whenever it has unread events */
  constructor(
    path: string,
    { recursive, stream, sinceIndex }: V2WatchOptions,
    startIndex: number,
    leave: (watcher: V2Watcher) => void,
    readers?: Set<EventReader>,
  ) {
    this.path = path
    this.recursive = recursive
    this.stream = stream
    this.sinceIndex = sinceIndex
    this.startIndex = startIndex
    this.#leave = leave
    this.#readers = readers
  }

  /** Oldest first. */
  get unread(): readonly V2Event[] {
    return this.#unread
  }

  /** Whether half of its buffer is in use. */
  get isFillingUp(): boolean {
    return this.#unread.length >= UNREAD_MAX / 2
  }

  /** Set once no more events will arrive. Unread events can still be taken. */
  get end(): V2WatchEnd | undefined {
    return this.#end
  }

  /** The error to send in place of an event, if the watcher ended with one. */
  get error(): V2Error | undefined {
    return this.#end === 'recovered' ? new V2Error(V2Code.watcherCleared, '', this.startIndex) : undefined
  }

  /** Removes and returns the oldest unread event. */
  take(): V2Event | undefined {
    if (this.#unread.length === 1) this.#readers?.delete(this)
    return this.#unread.shift()
  }

  close(): void {
    this.#readers?.delete(this)
    this.finish('closed')
  }

  /** Internal to the store: drops the unread events and ends the watcher. */
  abandon(): void {
    this.#unread.length = 0
    this.#readers?.delete(this)
    this.finish('overrun')
  }

  /** Internal to the store: queues an event. The caller has already checked that it matches. */
  deliver(event: V2Event): void {
    if (this.#unread.length >= UNREAD_MAX) {
      this.finish('overrun')
      return
    }
    if (this.#unread.push(event) === 1) this.#readers?.add(this)
    if (this.stream) this.onReady?.()
    else this.finish('done')
  }

  /** Internal to the store: ends the watcher. Idempotent. */
  finish(end: V2WatchEnd): void {
    if (this.#end !== undefined) return
    this.#end = end
    this.#leave(this)
    if (end !== 'closed') this.onReady?.()
  }
}

export class WatcherHub {
  readonly #byPath = new SortedMap<string, Set<V2Watcher>>(compareUtf8)
  /** How many of those paths have each length. Looking up every ancestor of a key would be quadratic in its depth. */
  readonly #pathsByLength = new Map<number, number>()
  readonly #unread = new UnreadEvents()
  #size = 0

  get size(): number {
    return this.#size
  }

  add(path: string, options: V2WatchOptions, startIndex: number): V2Watcher {
    const leave = (watcher: V2Watcher): void => this.#remove(watcher)
    const watcher = new V2Watcher(path, options, startIndex, leave, this.#unread.readers)
    const watchers = this.#byPath.get(path)
    if (watchers === undefined) {
      this.#byPath.set(path, new Set([watcher]))
      this.#countPath(path, 1)
    } else watchers.add(watcher)
    this.#size++
    return watcher
  }

  /** Delivers an event to the watchers of its key and of each ancestor. */
  notify(event: V2Event): void {
    this.#unread.makeRoomFor(event)
    if (this.#size === 0) return
    const { key } = event.node
    this.#notifyAt('/', event, { isForced: false })
    for (let end = key.indexOf('/', 1); end !== -1; end = key.indexOf('/', end + 1))
      if (this.#pathsByLength.has(end)) this.#notifyAt(key.slice(0, end), event, { isForced: false })
    this.#notifyAt(key, event, { isForced: false })
  }

  /** Delivers a removal to the watchers of the node and of its removed descendants, children before parents. */
  notifyRemoved(event: V2Event, isRemoved: (path: string) => boolean): void {
    const { key } = event.node
    for (const path of [key, ...pathsBelow(this.#byPath, key)].reverse())
      if (isRemoved(path)) this.#notifyAt(path, event, { isForced: true })
  }

  clear(end: V2WatchEnd): void {
    const all = Array.from(this.#byPath.entries(), ([, watchers]) => [...watchers]).flat()
    for (const watcher of all) watcher.finish(end)
  }

  #notifyAt(path: string, event: V2Event, { isForced }: { isForced: boolean }): void {
    const watchers = this.#byPath.get(path)
    if (watchers === undefined) return
    const { key, modifiedIndex } = event.node
    const isOwn = key === path
    if (!isOwn && path.length < key.length && isHiddenBelow(path, key)) return
    for (const watcher of watchers) {
      if ((watcher.recursive || isOwn || isForced) && modifiedIndex >= watcher.sinceIndex)
        watcher.deliver(event)
    }
  }

  #remove(watcher: V2Watcher): void {
    const watchers = this.#byPath.get(watcher.path)
    if (watchers?.delete(watcher) !== true) return
    this.#size--
    if (watchers.size > 0) return
    this.#byPath.delete(watcher.path)
    this.#countPath(watcher.path, -1)
  }

  #countPath({ length }: string, change: 1 | -1): void {
    const count = (this.#pathsByLength.get(length) ?? 0) + change
    if (count === 0) this.#pathsByLength.delete(length)
    else this.#pathsByLength.set(length, count)
  }
}
