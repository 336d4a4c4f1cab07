import { signal } from '@preact/signals'
import { prefix } from '@etcd-ts/client/web'
import { type Children, childOf, type FolderPart } from './children.ts'
import { Folder } from './folder.ts'

/** What the tree asks the cluster. */
export interface TreeSource {
  /** Reads children of a folder: up to `limit` from `from` on. */
  readonly children: (folder: string, part: FolderPart) => Promise<Children>
  /** How many keys begin with each of the paths. Where that is not known, folders stay when their keys go. */
  readonly count?: (paths: readonly string[]) => Promise<readonly number[]>
}

/** A key that was put, or is gone. */
export interface KeyChange {
  readonly key: string
  readonly isGone: boolean
}

/** A line of the tree as it is shown. */
export interface Row {
  /** `more`: the rest of the folder `path`, which is read once somebody gets there. */
  readonly kind: 'folder' | 'key' | 'more'
  readonly path: string
  /** How much of the path the lines above have said. */
  readonly said: number
  /** 1 for the outermost. */
  readonly level: number
  readonly isOpen: boolean
  /** Keys in the folder; undefined until they are counted. */
  readonly count: number | undefined
}

const PAGE_CHILDREN = 100
const RECOUNT_MS = 300

/**
 * The keys that begin with a text, as a tree over `/`. It reads a folder when that is opened, a page at a time, and stays right
 * as long as it is told of changes.
 */
export class KeyTree {
  /** All lines of the open folders. */
  readonly rows = signal<readonly Row[]>([])
  /** False until the first page of the outermost folder has come. */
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

  /** Reads the outermost folder. */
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

  /** Opens the folders that a key lies in, or a folder, unless it is in sight. */
  async reveal(path: string): Promise<void> {
    if (this.rows.peek().some((row) => row.path === path && row.kind !== 'more')) return
    for (let folder = this.#root; path.startsWith(folder);) {
      await this.open(folder)
      const child = childOf(folder, path)
      if (!child.isFolder || folder === path) return
      folder = child.path
    }
  }

  /** Reads the next children of a folder; calls while it does so wait for the same. */
  readMore(path: string): Promise<void> {
    let read = this.#reads.get(path)
    if (read === undefined) {
      read = this.#readPage(path).finally(() => this.#reads.delete(path))
      this.#reads.set(path, read)
    }
    return read
  }

  /** Reads a folder from its beginning again, unless nobody has opened it: for sources that do not tell which keys come and go. */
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
    // The page may be older than they are.
    for (const change of this.#duringReads) this.#change(change)
    if (this.#reads.size === 1) this.#duringReads = []
    this.#show()
    await this.#count(page.children.filter(({ isFolder }) => isFolder).map(({ path }) => path))
  }

  /** Takes over what has happened to keys. */
  apply(changes: readonly KeyChange[]): void {
    let isOther = false
    for (const change of changes) if (this.#change(change)) isOther = true
    if (this.#reads.size > 0) this.#duringReads.push(...changes)
    if (isOther) this.#show()
    if (this.#uncounted.size > 0 && !this.#isCounting) void this.#countAgain()
  }

  /** @returns whether a folder has other children now */
  #change({ key, isGone }: KeyChange): boolean {
    if (!key.startsWith(this.#root)) return false
    let isOther = false
    for (let path = this.#root; ;) {
      const folder = this.#folders.get(path)
      if (folder === undefined) return isOther
      const child = childOf(path, key)
      // Whether a folder is empty, its count will tell.
      const isChanged = isGone ? !child.isFolder && folder.remove(child.path) : folder.add(child)
      isOther ||= isChanged
      if (!child.isFolder) return isOther
      this.#uncounted.add(child.path)
      path = child.path
    }
  }

  /** Counts the folders with changes, all together, and not for every change. */
  async #countAgain(): Promise<void> {
    this.#isCounting = true
    try {
      while (this.#uncounted.size > 0) {
        await new Promise((resolve) => setTimeout(resolve, RECOUNT_MS))
        const paths = [...this.#uncounted]
        this.#uncounted.clear()
        await this.#count(paths)
      }
    } catch {
      // No member answers, which the page says elsewhere. The next change counts again.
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
    this.#addRows(rows, this.#root, { level: 1, said: 0 })
    this.rows.value = rows
  }

  #addRows(rows: Row[], path: string, place: { readonly level: number; readonly said: number }): void {
    const folder = this.#folders.get(path)
    if (folder === undefined) return
    for (const child of folder.children) {
      const isOpen = child.isFolder && this.#open.has(child.path)
      const count = this.#counts.get(child.path)
      rows.push({ ...place, kind: child.isFolder ? 'folder' : 'key', path: child.path, isOpen, count })
      if (isOpen) this.#addRows(rows, child.path, { level: place.level + 1, said: child.path.length })
    }
    if (folder.next !== undefined)
      rows.push({ ...place, kind: 'more', path, isOpen: false, count: undefined })
  }
}
