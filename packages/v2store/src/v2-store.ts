import { type Task, runToCompletion } from '@etcd-ts/platform'
import { EventHistory } from './event-history.ts'
import { eventChunks } from './event-json.ts'
import { Expirations } from './expirations.ts'
import { listingSize } from './listing-size.ts'
import { namesOf, pathOf } from './path.ts'
import { listNode, showNode, showTree } from './show-node.ts'
import { type V2Image, encodeSnapshot, imageOf } from './snapshot-format.ts'
import { type ParsedSnapshot, parseSnapshot } from './snapshot-parse.ts'
import { Tree, type TreeNode, type V2Growth, newDirectory, treeBytes } from './tree.ts'
import { V2Code, V2Error } from './v2-error.ts'
import type { V2Action, V2Event, V2Node, V2Reading } from './v2-event.ts'
import { V2Activity, COUNTERS, type Operation, type V2Stats, newStats } from './v2-stats.ts'
import { type V2WatchOptions, V2Watcher, WatcherHub } from './watcher-hub.ts'

export interface V2StoreOptions {
  /** Returns the wall-clock time in nanoseconds since the epoch. Used only to report `ttl`, never to expire a node. */
  readonly nowNs: () => bigint
}

export interface V2UpdateOptions {
  readonly value: string
  /** Expiration time in nanoseconds since the epoch; undefined for no TTL. */
  readonly expirationNs?: bigint | undefined
  /** Updates only the TTL: keeps the value, and does not notify watchers. */
  readonly refresh?: boolean
}

export interface V2SetOptions extends V2UpdateOptions {
  readonly dir?: boolean
}

export interface V2CreateOptions extends Omit<V2SetOptions, 'refresh'> {
  /** Creates an in-order key: a child of the path, named after the index of this change. */
  readonly unique?: boolean
}

/** The conditions of a compare-and-swap or compare-and-delete. An empty value or index 0 disables that condition. */
export interface V2Compare {
  readonly prevValue: string
  readonly prevIndex: bigint
}

const READ_ONLY: ReadonlySet<string> = new Set(['/', '/0', '/1'])
/** 1 January 2000. When a node is created, an earlier expiration time means no TTL. */
const EXPIRATION_MIN_NS = 946_684_800_000_000_000n

/**
 * The store of the v2 API: a tree of directories and files, in which each change increments the index.
 *
 * Cluster metadata lives under `/0`, client keys under `/1`, and v2 users and roles under `/2`. All methods are
 * synchronous and, except for the reported `ttl`, deterministic: nodes expire only in `deleteExpired`. etcd's quirks
 * are preserved, and are marked "as in etcd".
 *
 * Every method that takes a path throws V2Error `keyNotFound` if a required segment is missing, and `notDirectory` if
 * an ancestor is a file.
 */
export class V2Store {
  readonly activity = new V2Activity()
  readonly #nowNs: () => bigint
  readonly #hub = new WatcherHub()
  #expirations = new Expirations()
  #tree = new Tree()
  #history = new EventHistory()
  #isCounting = true
  #stats = newStats()
  #index = 0

  constructor({ nowNs }: V2StoreOptions) {
    this.#nowNs = nowNs
    this.#addNamespaces()
  }

  /** The index of the last change. */
  get index(): number {
    return this.#index
  }

  /** Skips ahead, so that the next change has the index after `index`. Never lowers the index. */
  skipTo(index: number): void {
    this.#index = Math.max(this.#index, index)
  }

  /** Forgets all past events. From the next change on, a watch that asks for one gets `eventIndexCleared`. */
  clearHistory(): void {
    this.#history = new EventHistory()
  }

  /** The changes from a positive `index` to the present, oldest first; undefined if the history does not have them. */
  eventsAfter(index: number): readonly V2Event[] | undefined {
    if (index === 0 || index > this.#index) return undefined
    return index === this.#index ? [] : this.#history.after(index)
  }

  /** Lets `eventsAfter` reach back to `index` for longer than watches can, within a limit. A backup needs that during a long download. */
  keepEventsAfter(index: number): void {
    this.#history.keepAfter(index)
  }

  get stats(): Readonly<V2Stats> {
    return { ...this.#stats, watchers: this.#hub.size }
  }

  /** Bounds the size of all nodes, on the heap and in a snapshot. Excludes the event history. */
  get sizeBytes(): number {
    return this.#tree.root.children!.bytes
  }

  /** Like `sizeBytes`, but values count only for what they take on the heap. */
  get heapBytes(): number {
    return this.sizeBytes - this.#tree.root.children!.escapeBytes
  }

  /** The change in size if this write succeeded. Negative if it shrinks a file. */
  growth(path: string, { unique = false, dir = false, value }: V2CreateOptions): V2Growth {
    return this.#tree.growth(this.#namesToCreate(path, unique), { isDirectory: dir, value })
  }

  #namesToCreate(path: string, isUnique: boolean): string[] {
    const names = namesOf(path)
    if (isUnique) names.push(String(this.#index + 1).padStart(20, '0'))
    return names
  }

  get hasTtlNodes(): boolean {
    return this.#expirations.size > 0
  }

  /**
   * Reads the node at `path`. A directory includes its children, or all descendants if `recursive`.
   * @param options `sorted` orders each level by key bytes; otherwise the oldest child comes first
   */
  get(path: string, { recursive, sorted }: { recursive: boolean; sorted: boolean }): V2Event {
    return this.#counted(recursive ? 'getRecursive' : 'get', () => {
      const names = namesOf(path)
      const node = showTree(pathOf(names), this.#find(names), { recursive, sorted, nowNs: this.#nowNs() })
      return { action: 'get', node, index: this.#index }
    })
  }

  /**
   * Like `get`, but returns the event as JSON. A large directory is returned in chunks, which the caller may consume
   * later: the tree is frozen, so they all show the state at the time of this call.
   *
   * @param prefix stripped from keys; see `eventChunks`
   */
  read(
    path: string,
    { recursive, sorted }: { recursive: boolean; sorted: boolean },
    prefix: string,
  ): V2Reading {
    return this.#counted(recursive ? 'getRecursive' : 'get', () => {
      const names = namesOf(path)
      const options = { recursive, sorted, nowNs: this.#nowNs() }
      const [key, node] = [pathOf(names), this.#find(names)]
      const measure = (): Task<number> => listingSize(key, node, options, prefix)
      const texts = eventChunks({ action: 'get', node: listNode(key, node, options) }, prefix)
      const text = texts.next().value as string
      const next = texts.next()
      if (next.done === true) return { index: this.#index, text, rest: undefined, measure }
      this.#tree.freeze()
      return { index: this.#index, text: text + next.value, rest: texts, measure }
    })
  }

  /** For the member's internal use: returns the file at `path`, or undefined. Counts as a read in the statistics. */
  fileAt(path: string): { readonly value: string; readonly modifiedIndex: number } | undefined {
    const node = this.#countedNodeAt(path)
    return node?.children === undefined ? node : undefined
  }

  /** Lists the directory at `path`; empty if it does not exist. Counts as a read in the statistics. */
  namesIn(path: string): string[] {
    return Array.from(this.#countedNodeAt(path)?.children?.byName() ?? [], ([name]) => name)
  }

  /** Whether the directory at `path` has children. Does not count in the statistics. */
  hasEntries(path: string): boolean {
    return (this.#nodeAt(path)?.children?.size ?? 0) > 0
  }

  /** Leaves the calls of `fileAt` and `namesIn` during `read` out of the statistics, for reads that etcd does not make. */
  uncounted<Result>(read: () => Result): Result {
    const wasCounting = this.#isCounting
    this.#isCounting = false
    try {
      return read()
    } finally {
      this.#isCounting = wasCounting
    }
  }

  #countedNodeAt(path: string): TreeNode | undefined {
    const node = this.#nodeAt(path)
    if (!this.#isCounting) return node
    this.#stats[node === undefined ? 'getsFail' : 'getsSuccess']++
    this.activity.actions.get.total++
    if (node === undefined) this.activity.actions.get.failed++
    return node
  }

  #nodeAt(path: string): TreeNode | undefined {
    let node: TreeNode | undefined = this.#tree.root
    for (const name of namesOf(path)) node = node?.children?.get(name)
    return node
  }

  /** Creates a node and any missing parent directories. @throws V2Error `nodeExists`, `rootReadOnly` */
  create(path: string, { unique = false, dir = false, value, expirationNs }: V2CreateOptions): V2Event {
    return this.#counted('create', () => {
      const names = this.#namesToCreate(path, unique)
      return this.#add('create', names, this.#existing(names), { dir, value, expirationNs })
    })
  }

  /**
   * Creates or replaces the file at `path`, and creates any missing parent directories.
   * @throws V2Error `notFile` for a directory, `rootReadOnly`, or `keyNotFound` when refreshing
   */
  set(path: string, { dir = false, value, expirationNs, refresh = false }: V2SetOptions): V2Event {
    return this.#counted('set', () => {
      const names = namesOf(path)
      const before = refresh ? this.#find(names) : this.#lookUp(names)
      const kept = refresh && before !== undefined ? before.value : value
      return this.#add('set', names, before, { dir, value: kept, expirationNs, refresh })
    })
  }

  /**
   * Updates the value and TTL of an existing node, which keeps its `createdIndex`. For a directory only the TTL
   * changes and, as in etcd, the stored `modifiedIndex` does not.
   * @throws V2Error `notFile` if a value is given for a directory, `rootReadOnly`
   */
  update(path: string, { value, expirationNs, refresh = false }: V2UpdateOptions): V2Event {
    return this.#counted('update', () => {
      const names = namesOf(path)
      this.#checkWritable(names, 'update')
      const before = this.#find(names)
      if (before.children !== undefined && value !== '')
        throw this.#countedAsDone('update', new V2Error(V2Code.notFile, pathOf(names), this.#index))
      return this.#change('update', names, before, { value, expirationNs, refresh })
    })
  }

  /** Updates a file if it meets the conditions. @throws V2Error `compareFailed`, `notFile`, `rootReadOnly` */
  compareAndSwap(
    path: string,
    { value, expirationNs, refresh = false, ...compare }: V2UpdateOptions & V2Compare,
  ): V2Event {
    return this.#counted('compareAndSwap', () => {
      const names = namesOf(path)
      this.#checkWritable(names, 'compareAndSwap')
      const before = this.#find(names)
      const failure = this.#differenceOf(before, names, compare)
      if (failure !== undefined) throw failure
      return this.#change('compareAndSwap', names, before, { value, expirationNs, refresh })
    })
  }

  /**
   * Removes the node at `path`.
   * @param options `dir` allows an empty directory, `recursive` any directory
   * @throws V2Error `notFile`, `directoryNotEmpty`, `rootReadOnly`
   */
  delete(path: string, { dir, recursive }: { dir: boolean; recursive: boolean }): V2Event {
    return this.#counted('delete', () => {
      const names = namesOf(path)
      this.#checkWritable(names, 'delete')
      const node = this.#find(names)
      const { children } = node
      if (children !== undefined && !dir && !recursive)
        throw new V2Error(V2Code.notFile, pathOf(names), this.#index)
      if (children !== undefined && children.size > 0 && !recursive)
        throw new V2Error(V2Code.directoryNotEmpty, pathOf(names), this.#index)
      return this.#remove('delete', names, node)
    })
  }

  /** Removes a file if it meets the conditions. @throws V2Error `compareFailed`, `notFile` */
  compareAndDelete(path: string, compare: V2Compare): V2Event {
    return this.#counted('compareAndDelete', () => {
      const names = namesOf(path)
      const node = this.#find(names)
      const failure = this.#differenceOf(node, names, compare)
      if (failure !== undefined) throw this.#countedAsDone('compareAndDelete', failure)
      return this.#remove('compareAndDelete', names, node)
    })
  }

  /** Removes every node that has expired by `nowNs`, each at its own index and together with its descendants. */
  deleteExpired(nowNs: bigint): void {
    for (let next = this.#expirations.first(); next !== undefined; next = this.#expirations.first()) {
      if (next.atNs > nowNs) return
      const names = namesOf(next.path)
      this.#remove('expire', names, this.#find(names))
      this.#stats.expireCount++
      this.activity.expires++
    }
  }

  /**
   * Watches `path`. If the history has a matching event, the watcher receives only that event, as in etcd even for a
   * stream.
   * @throws V2Error `eventIndexCleared` if the history no longer includes `sinceIndex`
   */
  watch(path: string, options: V2WatchOptions): V2Watcher {
    this.activity.watchRequests++
    const storeIndex = this.#index
    const sinceIndex = options.sinceIndex === 0 ? storeIndex + 1 : options.sinceIndex
    const { recursive } = options
    const clean = pathOf(namesOf(path))
    const past = this.#history.find(clean, { recursive, sinceIndex, storeIndex })
    if (past === undefined) return this.#hub.add(clean, { ...options, sinceIndex }, storeIndex)
    const watcher = new V2Watcher(clean, { ...options, sinceIndex }, storeIndex, () => undefined)
    watcher.deliver(past)
    return watcher
  }

  /** Returns a point-in-time view without copying the tree. Later writes copy the nodes that they change. */
  image(): V2Image {
    const history = this.#history.ring()
    return imageOf({ root: this.#tree.freeze(), index: this.#index, stats: { ...this.#stats }, history })
  }

  /** Serializes the store in etcd's snapshot format. The JSON can be longer than a string may be. */
  format(): Buffer {
    return runToCompletion(encodeSnapshot(this.image()))
  }

  /**
   * Replaces the state with a snapshot from `format` or from etcd, and ends all watchers.
   *
   * @param snapshot the JSON, or the result of `parseSnapshot`, of which the store takes ownership
   * @throws Error if the snapshot is invalid; the store is then unchanged
   */
  restore(snapshot: Uint8Array | ParsedSnapshot): void {
    const { root, expirations, index, stats, events } =
      snapshot instanceof Uint8Array ? runToCompletion(parseSnapshot(snapshot)) : snapshot
    this.#tree = new Tree(root)
    this.#index = index
    this.#stats = stats
    this.#history = new EventHistory(events)
    this.#expirations = expirations
    this.#addNamespaces()
    this.#hub.clear('recovered')
  }

  #addNamespaces(): void {
    const children = this.#tree.root.children!
    // These positions sort after all restored nodes, and before the node that the first change adds.
    for (const [name, position] of [
      ['0', -1],
      ['1', 0],
    ] as const) {
      if (children.get(name) !== undefined) continue
      const directory = { ...newDirectory(0, 0), position }
      children.set(name, directory)
      children.bytes += treeBytes(0, name, directory)
    }
  }

  #counted<Result>(action: keyof V2Activity['actions'], run: () => Result): Result {
    const operation =
      action === 'get' || action === 'getRecursive' ? 'gets' : action === 'set' ? 'sets' : action
    const counts = this.activity.actions[action]
    counts.total++
    try {
      const result = run()
      this.#stats[COUNTERS[operation].done]++
      return result
    } catch (error) {
      this.#stats[COUNTERS[operation].failed]++
      counts.failed++
      throw error
    }
  }

  #checkWritable(names: readonly string[], operation: 'update' | 'compareAndSwap' | 'delete'): void {
    if (!READ_ONLY.has(pathOf(names))) return
    throw this.#countedAsDone(operation, new V2Error(V2Code.rootReadOnly, '/', this.#index))
  }

  /** Moves a failure to the success counter, because etcd counts some failures as successes. */
  #countedAsDone(operation: Operation, failure: V2Error): V2Error {
    this.#stats[COUNTERS[operation].done]++
    this.#stats[COUNTERS[operation].failed]--
    return failure
  }

  #find(names: readonly string[]): TreeNode {
    const node = this.#lookUp(names)
    if (node !== undefined) return node
    let found = 0
    for (let at = this.#tree.root.children!.get(names[0]!); at !== undefined;)
      at = at.children!.get(names[++found]!)
    throw new V2Error(V2Code.keyNotFound, pathOf(names, found + 1), this.#index)
  }

  #lookUp(names: readonly string[]): TreeNode | undefined {
    let node = this.#tree.root
    for (let i = 0; i < names.length; i++) {
      if (node.children === undefined) throw new V2Error(V2Code.notDirectory, pathOf(names, i), this.#index)
      const child = node.children.get(names[i] as string)
      if (child === undefined) return undefined
      node = child
    }
    return node
  }

  /** Returns the error if the node is not a file, or does not meet the conditions. */
  #differenceOf(
    { value, modifiedIndex, children }: TreeNode,
    names: readonly string[],
    { prevValue, prevIndex }: V2Compare,
  ): V2Error | undefined {
    if (children !== undefined) return new V2Error(V2Code.notFile, pathOf(names), this.#index)
    const causes: string[] = []
    if (prevValue !== '' && prevValue !== value) causes.push(`[${prevValue} != ${value}]`)
    if (prevIndex !== 0n && prevIndex !== BigInt(modifiedIndex))
      causes.push(`[${prevIndex} != ${modifiedIndex}]`)
    if (causes.length === 0) return undefined
    return new V2Error(V2Code.compareFailed, causes.join(' '), this.#index)
  }

  /** Stores a new node at `names`. @param before the node that is currently there */
  #add(
    action: 'create' | 'set',
    names: readonly string[],
    before: TreeNode | undefined,
    { dir = false, value, expirationNs, refresh = false }: V2SetOptions,
  ): V2Event {
    const key = pathOf(names)
    if (READ_ONLY.has(key)) throw new V2Error(V2Code.rootReadOnly, '/', this.#index)
    if (before !== undefined && action === 'create') throw new V2Error(V2Code.nodeExists, key, this.#index)
    if (before?.children !== undefined) throw new V2Error(V2Code.notFile, key, this.#index)
    const prevNode = before && this.#show(key, before)
    const expiresNs =
      expirationNs !== undefined && expirationNs >= EXPIRATION_MIN_NS ? expirationNs : undefined
    const index = ++this.#index
    const added = this.#tree.add(names, { isDirectory: dir, value, expirationNs: expiresNs }, index)
    if (before?.expirationNs !== undefined || expiresNs !== undefined) this.#expirations.set(key, expiresNs)
    const node = this.#show(key, added)
    const event = prevNode === undefined ? { action, node, index } : { action, node, prevNode, index }
    return this.#publish(event, refresh)
  }

  #existing(names: readonly string[]): TreeNode | undefined {
    try {
      return this.#lookUp(names)
    } catch (error) {
      // As in etcd, an ancestor that is a file counts as a failed set in addition to the failed create.
      this.#stats.setsFail++
      throw error
    }
  }

  #change(
    action: V2Action,
    names: readonly string[],
    before: TreeNode,
    { value, expirationNs, refresh = false }: V2UpdateOptions,
  ): V2Event {
    const key = pathOf(names)
    const prevNode = this.#show(key, before)
    const index = ++this.#index
    const changes =
      before.children !== undefined
        ? { expirationNs }
        : { expirationNs, modifiedIndex: index, value: refresh ? before.value : value }
    if (before.expirationNs !== undefined || expirationNs !== undefined)
      this.#expirations.set(key, expirationNs)
    const shown = { ...this.#show(key, this.#tree.change(names, changes)), modifiedIndex: index }
    return this.#publish({ action, node: shown, prevNode, index }, refresh)
  }

  #remove(action: V2Action, names: readonly string[], node: TreeNode): V2Event {
    const key = pathOf(names)
    const index = ++this.#index
    const prevNode = this.#show(key, node)
    const event: V2Event = {
      action,
      node: {
        key,
        ...(prevNode.dir && { dir: prevNode.dir }),
        modifiedIndex: index,
        createdIndex: node.createdIndex,
      },
      prevNode,
      index,
    }
    this.#hub.notifyRemoved(event, (path) => this.#nodeAt(path) !== undefined)
    this.#expirations.remove(key)
    this.#tree.remove(names)
    return this.#publish(event)
  }

  #publish(event: V2Event, refresh = false): V2Event {
    if (refresh) {
      const silent: V2Event = { ...event, refresh: true }
      this.#history.add(silent)
      return silent
    }
    this.#history.add(event)
    this.#hub.notify(event)
    return event
  }

  #show(key: string, node: TreeNode): V2Node {
    return showNode(key, node, this.#nowNs())
  }
}
