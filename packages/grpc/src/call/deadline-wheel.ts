import type { Clock, Timer } from '@etcd-ts/platform/clock'

/** The wheel's resolution. A deadline is rounded up to it, so it never fires early. */
const SLOT_MS = 10
const SLOT_COUNT = 1024

/** An item with a deadline. Only the wheel may modify the links and the slot. */
export interface DeadlineItem {
  /** In the monotonic time of the wheel's clock. */
  deadlineAtMs: number
  deadlineNext: DeadlineItem | undefined
  deadlinePrevious: DeadlineItem | undefined
  /** Index of the item's slot, or -1 if it is not in the wheel. */
  deadlineSlot: number
  /** Called once after the deadline, possibly after another item that was due has ended this one. */
  onDeadline(): void
}

/**
 * A hashed timing wheel of intrusive lists, which runs the deadlines of many calls on one timer. Adding and removing
 * are O(1) and do not allocate. The timer is armed for the next occupied slot only.
 */
export class DeadlineWheel {
  readonly #slots: (DeadlineItem | undefined)[] = new Array<DeadlineItem | undefined>(SLOT_COUNT).fill(
    undefined,
  )
  #size = 0
  #tick = 0
  #timer: Timer | undefined
  #timerTick = Infinity
  readonly #clock: Clock

  constructor(clock: Clock) {
    this.#clock = clock
  }

  add(item: DeadlineItem): void {
    const nowTick = Math.floor(this.#clock.monotonicMs() / SLOT_MS)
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
    // A deadline more than one revolution away stays in its slot until a later pass.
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
    this.#timer?.cancel()
    this.#timerTick = tick
    const delayMs = Math.max(1, tick * SLOT_MS - this.#clock.monotonicMs())
    this.#timer = this.#clock.setTimer(delayMs, () => this.#advance())
  }

  #advance(): void {
    this.#timer = undefined
    this.#timerTick = Infinity
    const nowMs = this.#clock.monotonicMs()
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

  /**
   * Unlinks the due items of a slot. Handlers run only afterwards, because one may remove other items from the list.
   */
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
