import { runToCompletion } from '@etcd-ts/platform'
import { EventHistory } from './event-history.ts'
import { eventChunks } from './event-json.ts'
import { Expirations } from './expirations.ts'
import { namesOf, pathOf } from './path.ts'
import { listNode, showNode, showTree } from './show-node.ts'
import { type V2Image, imageOf } from './snapshot-format.ts'
import { type ParsedSnapshot, parseSnapshot } from './snapshot-parse.ts'
import { Tree, type TreeNode, newDirectory, treeBytes } from './tree.ts'
import { V2Code, V2Error } from './v2-error.ts'
import type { V2Action, V2Event, V2Node, V2Reading } from './v2-event.ts'
import { V2Activity, COUNTERS, type Operation, type V2Stats, newStats } from './v2-stats.ts'
import { type V2WatchOptions, V2Watcher, WatcherHub } from './watcher-hub.ts'

export interface V2StoreOptions {
  /** Returns the time of day in nanoseconds since the epoch. The store uses it only for the `ttl` of nodes. */
  readonly nowNs: () => bigint
}

export interface V2UpdateOptions {
  readonly value: string
  /** The time at which the node expires, in nanoseconds since the epoch; undefined: never. */
  readonly expirationNs?: bigint | undefined
  /** Keeps the value, and sends nothing to watchers. */
  readonly refresh?: boolean
}

export interface V2SetOptions extends V2UpdateOptions {
  readonly dir?: boolean
}

export interface V2CreateOptions extends Omit<V2SetOptions, 'refresh'> {
  /** Makes a child of the directory at the path. Its name is the index of this change. */
  readonly unique?: boolean
}

/** Conditions for a file. An empty value and the index 0 mean that there is no such condition. */
export interface V2Compare {
  readonly prevValue: string
  readonly prevIndex: bigint
}

const READ_ONLY: ReadonlySet<string> = new Set(['/', '/0', '/1'])
/** The year 2000: an earlier end is taken for none when a node is made. */
const EXPIRATION_MIN_NS = 946_684_800_000_000_000n

/**
 * The store of the v2 API: a tree of directories and files. Each change gets the next index.
 *
 * The cluster's own data is under `/0`, the clients' data under `/1`, and users and roles of the v2 API under `/2`. All methods
 * are synchronous. Except for `ttl`, their results depend only on the calls before, and nodes expire only in `deleteExpired`.
 * The store behaves like etcd's, even where that is odd; comments mark such places with "as in etcd".
 *
 * Every method with a path throws V2Error `keyNotFound` if a part of the path is missing, and `notDirectory` if a file is in
 * the way.
 */
export class V2Store {
  readonly activity = new V2Activity()
  readonly #nowNs: () => bigint
  readonly #hub = new WatcherHub()
  #expirations = new Expirations()
  #tree = new Tree()
  #history = new EventHistory()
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

  get stats(): Readonly<V2Stats> {
    return { ...this.#stats, watchers: this.#hub.size }
  }

  /** The estimated memory of all nodes, in bytes. The history is not included. */
  get sizeBytes(): number {
    return this.#tree.root.children!.bytes
  }

  /** Returns by how many bytes a write would raise `sizeBytes` if it succeeded. It is negative if a file gets shorter. */
  growth(path: string, { unique = false, dir = false, value }: V2CreateOptions): number {
    return this.#tree.growth(this.#namesToCreate(path, unique), { isDirectory: dir, value })
  }

  #namesToCreate(path: string, isUnique: boolean): string[] {
    const names = namesOf(path)
    if (isUnique) names.push(String(this.#index + 1).padStart(20, '0'))
    return names
  }

  /** Whether any node will expire. */
  get hasTtlNodes(): boolean {
    return this.#expirations.size > 0
  }

  /**
   * Reads the node at `path`. A directory comes with its children, and with everything below them if `recursive`.
   * @param options `sorted` sorts each level by the bytes of the keys; otherwise the oldest come first
   */
  get(path: string, { recursive, sorted }: { recursive: boolean; sorted: boolean }): V2Event {
    return this.#counted(recursive ? 'getRecursive' : 'get', () => {
      const names = namesOf(path)
      const node = showTree(pathOf(names), this.#find(names), { recursive, sorted, nowNs: this.#nowNs() })
      return { action: 'get', node, index: this.#index }
    })
  }

  /**
   * Reads like `get`, and returns the event as JSON. A large directory comes in several texts, which the caller may take later:
   * they all show the present state.
   *
   * @param prefix is removed from the keys, see `eventChunks`
   */
  read(
    path: string,
    { recursive, sorted }: { recursive: boolean; sorted: boolean },
    prefix: string,
  ): V2Reading {
    return this.#counted(recursive ? 'getRecursive' : 'get', () => {
      const names = namesOf(path)
      const options = { recursive, sorted, nowNs: this.#nowNs() }
      const node = listNode(pathOf(names), this.#find(names), options)
      const texts = eventChunks({ action: 'get', node }, prefix)
      const text = texts.next().value as string
      const next = texts.next()
      if (next.done === true) return { index: this.#index, text, rest: undefined }
      this.#tree.freeze()
      return { index: this.#index, text: text + next.value, rest: texts }
    })
  }

  /** Returns the file at `path`, or undefined. The member itself uses this. It counts as a read. */
  fileAt(path: string): { readonly value: string; readonly modifiedIndex: number } | undefined {
    const node = this.#countedNodeAt(path)
    return node?.children === undefined ? node : undefined
  }

  /** Returns the names in the directory at `path`, and none if there is no such directory. It counts as a read. */
  namesIn(path: string): string[] {
    return Array.from(this.#countedNodeAt(path)?.children?.byName() ?? [], ([name]) => name)
  }

  /** Whether the directory at `path` has anything in it. It does not count as a read. */
  hasEntries(path: string): boolean {
    return (this.#nodeAt(path)?.children?.size ?? 0) > 0
  }

  #countedNodeAt(path: string): TreeNode | undefined {
    const node = this.#nodeAt(path)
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

  /** Makes a node and any missing directories above it. @throws V2Error `nodeExists`, `rootReadOnly` */
  create(path: string, { unique = false, dir = false, value, expirationNs }: V2CreateOptions): V2Event {
    return this.#counted('create', () => {
      const names = this.#namesToCreate(path, unique)
      return this.#add('create', names, this.#existing(names), { dir, value, expirationNs })
    })
  }

  /**
   * Puts a new node at `path`, replaces a file if there is one, and makes any missing directories above it.
   * @throws V2Error `notFile` on a directory, `rootReadOnly`; with `refresh` `keyNotFound`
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
   * Changes value and expiry of the node at `path`, which stays the same node. A directory has only an expiry and, as in etcd,
   * keeps its index.
   * @throws V2Error `notFile` for a directory if there is a value, `rootReadOnly`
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

  /** Removes all nodes that have expired by `nowNs`, each with its own index. A directory goes with everything below it. */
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
   * Watches changes at `path`. If the first one has already happened, the watcher gets it at once and nothing after it, as in
   * etcd even if it is a stream.
   * @throws V2Error `eventIndexCleared` when the history does not reach back to `sinceIndex`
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

  /** Returns the current state at no cost. Later changes copy nodes first. */
  image(): V2Image {
    const history = this.#history.ring()
    return imageOf({ root: this.#tree.freeze(), index: this.#index, stats: { ...this.#stats }, history })
  }

  /** Returns the store as JSON, in the form of etcd's snapshots. */
  format(): string {
    return [...this.image().chunks()].join('')
  }

  /**
   * Replaces the state with the output of `format` or of etcd, and ends all watchers.
   *
   * @param snapshot that JSON, or what `parseSnapshot` has made of it in steps, which belongs to the store from now on
   * @throws Error if it is not a store; nothing changes then
   */
  restore(snapshot: string | ParsedSnapshot): void {
    const { root, expirations, index, stats, events } =
      typeof snapshot === 'string' ? runToCompletion(parseSnapshot(Buffer.from(snapshot))) : snapshot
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
    // Behind what a snapshot had, and before what the first change adds.
    for (const [name, position] of [
      ['0', -1],
      ['1', 0],
    ] as const) {
      if (children.get(name) !== undefined) continue
      const directory = { ...newDirectory(0, 0), position }
      children.set(name, directory)
      children.bytes += treeBytes(`/${name}`.length, directory)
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

  /** As in etcd, which counts some refusals as successes. */
  #countedAsDone(operation: Operation, failure: V2Error): V2Error {
    this.#stats[COUNTERS[operation].done]++
    this.#stats[COUNTERS[operation].failed]--
    return failure
  }

  #find(names: readonly string[]): TreeNode {
    const node = this.#lookUp(names)
    if (node !== undefined) return node
    let found = 0
    while (this.#lookUp(names.slice(0, found + 1)) !== undefined) found++
    throw new V2Error(V2Code.keyNotFound, pathOf(names, found + 1), this.#index)
  }

  /** `#find`, but undefined where there is nothing. */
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

  /** Why a node is not a file as `compare` says. */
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

  /** Puts a new node at `names`, where `before` is. */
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

  /** What is at `names`, where a node is to be made. */
  #existing(names: readonly string[]): TreeNode | undefined {
    try {
      return this.#lookUp(names)
    } catch (error) {
      // As in etcd, which counts a file in the way here and where the call ends.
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

  /** A node without its children. */
  #show(key: string, node: TreeNode): V2Node {
    return showNode(key, node, this.#nowNs())
  }
}
