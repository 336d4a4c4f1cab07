/** Width of a slot, and the most by which a deadline is late. */
const SLOT_MS = 10
const SLOT_COUNT = 1024

/** An item with a deadline. The links belong to the wheel. */
export interface DeadlineItem {
  /** On the clock of `performance.now()`. */
  deadlineAtMs: number
  deadlineNext: DeadlineItem | undefined
  deadlinePrevious: DeadlineItem | undefined
  /** Its place in the wheel, or -1 while it is in none. */
  deadlineSlot: number
  /** Called once, when the deadline has passed. The item may have ended in the same turn. */
  onDeadline(): void
}

/**
 * The deadlines of many calls on one timer: a hashed wheel of linked lists, so that setting and dropping one is O(1)
 * and allocates nothing. The timer is set for the next slot that is in use, and not at all when none is.
 */
export class DeadlineWheel {
  readonly #slots: (DeadlineItem | undefined)[] = new Array<DeadlineItem | undefined>(SLOT_COUNT).fill(
    undefined,
  )
  #size = 0
  /** The next tick to look at. */
  #tick = 0
  #timer: NodeJS.Timeout | undefined
  #timerTick = Infinity

  add(item: DeadlineItem): void {
    const nowTick = Math.floor(performance.now() / SLOT_MS)
    if (this.#size === 0) this.#tick = nowTick
    const tick = Math.max(Math.ceil(item.deadlineAtMs / SLOT_MS), this.#tick)
    const slot = tick % SLOT_COUNT
    const first = this.#slots[slot]
    item.deadlineSlot = slot
    item.deadlineNext = first
    item.deadlinePrevious = undefined
    if (first !== undefined) first.deadlinePrevious = item
    this.#slots[slot] = item
    this.#size++
    // A deadline that is further away than one turn of the wheel stays in its slot when the wheel passes it.
    this.#wakeAt(Math.min(tick, this.#tick + SLOT_COUNT - 1))
  }

  remove(item: DeadlineItem): void {
    if (item.deadlineSlot < 0) return
    const { deadlineNext: next, deadlinePrevious: previous } = item
    if (next !== undefined) next.deadlinePrevious = previous
    if (previous !== undefined) previous.deadlineNext = next
    else this.#slots[item.deadlineSlot] = next
    item.deadlineSlot = -1
    item.deadlineNext = undefined
    item.deadlinePrevious = undefined
    this.#size--
  }

  #wakeAt(tick: number): void {
    if (tick >= this.#timerTick) return
    clearTimeout(this.#timer)
    this.#timerTick = tick
    const delayMs = Math.max(1, tick * SLOT_MS - performance.now())
    this.#timer = setTimeout(() => this.#advance(), delayMs).unref()
  }

  #advance(): void {
    this.#timer = undefined
    this.#timerTick = Infinity
    const nowMs = performance.now()
    const last = Math.min(Math.floor(nowMs / SLOT_MS), this.#tick + SLOT_COUNT - 1)
    const due: DeadlineItem[] = []
    for (; this.#tick <= last; this.#tick++) this.#collect(this.#slots[this.#tick % SLOT_COUNT], nowMs, due)
    this.#wakeForNext()
    for (const item of due) item.onDeadline()
  }

  #wakeForNext(): void {
    if (this.#size === 0) return
    for (let tick = this.#tick; tick < this.#tick + SLOT_COUNT; tick++)
      if (this.#slots[tick % SLOT_COUNT] !== undefined) {
        this.#wakeAt(tick)
        return
      }
  }

  /** Moves due items of one slot into `due` before any of them is ended: ending one call may end others. */
  #collect(first: DeadlineItem | undefined, nowMs: number, due: DeadlineItem[]): void {
    let item = first
    while (item !== undefined) {
      const next: DeadlineItem | undefined = item.deadlineNext
      if (item.deadlineAtMs <= nowMs) {
        this.remove(item)
        due.push(item)
      }
      item = next
    }
  }
}
