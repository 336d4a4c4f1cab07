import { signal } from '@preact/signals'
import { type Children, childOf, type FolderPart } from '@etcd-ts/client/key-tools'
import { prefix } from '@etcd-ts/client/web'
import { Folder } from './folder.ts'

export interface TreeSource {
  readonly children: (folder: string, part: FolderPart) => Promise<Children>
  /** Counts the keys under each path. Without it, a folder is not removed when its last key is deleted. */
  readonly count?: (paths: readonly string[]) => Promise<readonly number[]>
}

export interface KeyChange {
  readonly key: string
  readonly isGone: boolean
}

export interface Row {
  /** `more` is a placeholder for the next page of the folder `path`, which is loaded when the row scrolls into view. */
  readonly kind: 'folder' | 'key' | 'more'
  readonly path: string
  /** The length of the path prefix that the parent rows already show. */
  readonly prefixLength: number
  /** The depth, starting at 1. */
  readonly level: number
  readonly isOpen: boolean
  readonly count: number | undefined
}

const PAGE_CHILDREN = 100
const RECOUNT_MS = 300

/** The keys with a prefix, as a tree. Folders load page by page when opened, and `apply` keeps them current. */
export class KeyTree {
  readonly rows = signal<readonly Row[]>([])
  /** False until the first page of the root has been loaded. */
  readonly isReady = signal(false)
  readonly #source: TreeSource
  readonly #root: string
  readonly #folders = new Map<string, Folder>()
  readonly #open = new Set<string>()
  readonly #counts = new Map<string, number>()
  readonly #reads = new Map<string, Promise<void>>()
  #duringReads: KeyChange[] = []
  readonly #uncounted = new Set<string>()
  #isCounting = false

  constructor(source: TreeSource, root: string) {
    this.#source = source
    this.#root = root
  }

  /** Loads the first page of the root. */
  async start(): Promise<void> {
    await this.open(this.#root)
    this.isReady.value = true
  }

  async open(path: string): Promise<void> {
    this.#open.add(path)
    this.#show()
    if (!this.#folders.has(path)) await this.readMore(path)
  }

  close(path: string): void {
    this.#open.delete(path)
    this.#show()
  }

  /** Opens the ancestors of a key or folder, unless it is visible already. */
  async reveal(path: string): Promise<void> {
    if (this.rows.peek().some((row) => row.path === path && row.kind !== 'more')) return
    for (let folder = this.#root; path.startsWith(folder);) {
      await this.open(folder)
      const child = childOf(folder, path)
      if (!child.isFolder || folder === path) return
      folder = child.path
    }
  }

  /** Loads the next page of a folder. Concurrent calls share one request. */
  readMore(path: string): Promise<void> {
    let read = this.#reads.get(path)
    if (read === undefined) {
      read = this.#readPage(path).finally(() => this.#reads.delete(path))
      this.#reads.set(path, read)
    }
    return read
  }

  /** Reloads a folder if it has been loaded. For sources that do not report individual creations and deletions. */
  async readAgain(path: string): Promise<void> {
    if (!this.#folders.has(path)) return
    const { from } = prefix(path)
    const folder = new Folder(from)
    folder.append(await this.#source.children(path, { from, limit: PAGE_CHILDREN }))
    this.#folders.set(path, folder)
    this.#show()
  }

  async #readPage(path: string): Promise<void> {
    const from = this.#folders.get(path)?.next ?? prefix(path).from
    const page = await this.#source.children(path, { from, limit: PAGE_CHILDREN })
    let folder = this.#folders.get(path)
    if (folder === undefined) this.#folders.set(path, (folder = new Folder(from)))
    folder.append(page)
    // Replay the events that arrived during the request, because the page may predate them.
    for (const change of this.#duringReads) this.#change(change)
    if (this.#reads.size === 1) this.#duringReads = []
    this.#show()
    void this.#countAgain()
    await this.#count(page.children.filter(({ isFolder }) => isFolder).map(({ path }) => path))
  }

  apply(changes: readonly KeyChange[]): void {
    let didChange = false
    for (const change of changes) if (this.#change(change)) didChange = true
    if (this.#reads.size > 0) this.#duringReads.push(...changes)
    if (didChange) this.#show()
    void this.#countAgain()
  }

  /** @returns whether the children of any folder changed */
  #change({ key, isGone }: KeyChange): boolean {
    if (!key.startsWith(this.#root)) return false
    let didChange = false
    for (let path = this.#root; ;) {
      const folder = this.#folders.get(path)
      if (folder === undefined) return didChange
      const child = childOf(path, key)
      // A deletion does not remove a folder here. The recount does, if it finds the folder empty.
      const isChanged = isGone ? !child.isFolder && folder.remove(child.path) : folder.add(child)
      didChange ||= isChanged
      if (!child.isFolder) return didChange
      this.#uncounted.add(child.path)
      path = child.path
    }
  }

  /** Recounts the changed folders in batches instead of once per event. */
  async #countAgain(): Promise<void> {
    if (this.#isCounting) return
    this.#isCounting = true
    try {
      while (this.#uncounted.size > 0) {
        await new Promise((resolve) => setTimeout(resolve, RECOUNT_MS))
        const paths = [...this.#uncounted]
        this.#uncounted.clear()
        await this.#count(paths)
      }
    } catch {
      // The health banner reports the outage, and the next event triggers another count.
    }
    this.#isCounting = false
  }

  async #count(paths: readonly string[]): Promise<void> {
    if (paths.length === 0 || this.#source.count === undefined) return
    const counts = await this.#source.count(paths)
    for (const [i, path] of paths.entries()) {
      this.#counts.set(path, counts[i]!)
      if (counts[i] === 0) for (const folder of this.#folders.values()) folder.remove(path)
    }
    this.#show()
  }

  #show(): void {
    const rows: Row[] = []
    this.#addRows(rows, this.#root, { level: 1, prefixLength: 0 })
    this.rows.value = rows
  }

  #addRows(
    rows: Row[],
    path: string,
    place: { readonly level: number; readonly prefixLength: number },
  ): void {
    const folder = this.#folders.get(path)
    if (folder === undefined) return
    for (const child of folder.children) {
      const isOpen = child.isFolder && this.#open.has(child.path)
      const count = this.#counts.get(child.path)
      rows.push({ ...place, kind: child.isFolder ? 'folder' : 'key', path: child.path, isOpen, count })
      if (isOpen) this.#addRows(rows, child.path, { level: place.level + 1, prefixLength: child.path.length })
    }
    if (folder.next !== undefined)
      rows.push({ ...place, kind: 'more', path, isOpen: false, count: undefined })
  }
}
