export interface Due {
  dueMs: number
  /** Position in the heap's array. Only the heap writes it. */
  heapIndex: number
}

/** An intrusive binary min-heap on `dueMs`. Add, update and remove are O(log n). */
export class DueHeap<Item extends Due> {
  readonly #items: Item[] = []

  get top(): Item | undefined {
    return this.#items[0]
  }

  add(item: Item): void {
    item.heapIndex = this.#items.length
    this.#siftUp(item)
  }

  /** Restores the heap order after `item.dueMs` has changed. */
  update(item: Item): void {
    this.#siftUp(item)
    this.#siftDown(item)
  }

  /** `item` must be in the heap. */
  remove(item: Item): void {
    const { heapIndex } = item
    const last = this.#items.pop()!
    if (last === item) return
    last.heapIndex = heapIndex
    this.update(last)
  }

  #siftUp(item: Item): void {
    const items = this.#items
    let at = item.heapIndex
    while (at > 0) {
      const parent = items[(at - 1) >> 1]!
      if (parent.dueMs <= item.dueMs) break
      items[at] = parent
      const next = parent.heapIndex
      parent.heapIndex = at
      at = next
    }
    items[at] = item
    item.heapIndex = at
  }

  #siftDown(item: Item): void {
    const items = this.#items
    let at = item.heapIndex
    for (;;) {
      let below = 2 * at + 1
      if (below >= items.length) break
      if (below + 1 < items.length && items[below + 1]!.dueMs < items[below]!.dueMs) below++
      const child = items[below]!
      if (child.dueMs >= item.dueMs) break
      items[at] = child
      child.heapIndex = at
      at = below
    }
    items[at] = item
    item.heapIndex = at
  }
}
