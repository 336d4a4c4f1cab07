import { type Barrier, type Clock, Scheduler, type Task } from '@etcd-ts/platform'
import { Fifo } from '@etcd-ts/platform/fifo'

/** Responses that are handled together, so that each subscriber gets them with one write to its socket. */
const RUN_BYTES = 128 * 1024
/** The memory of a response beyond its bytes, while it is delivered. */
const RESPONSE_BYTES = 512
/** An inbox of this size pauses its stream. The member then treats the feed like any watcher that falls behind. */
const INBOX_BYTES_MAX = 1024 * 1024
/** Beyond this in all inboxes, a response that arrives takes over their steps, and so keeps the proxy from reading more. */
const TOTAL_BYTES_MAX = 16 * 1024 * 1024

/** A feed's side of its inbox. */
export interface InboxOwner {
  handle(responses: readonly Uint8Array[]): Task<void>
  /** Called if `handle` has thrown. The inbox then discards everything. */
  fail(error: unknown): void
  pause(paused: boolean): void
}

/**
 * The responses of a member that a feed has yet to handle. One read from a socket can bring thousands, each for
 * thousands of subscribers, so they are handled in time slices.
 */
export class Inbox {
  readonly #inboxes: Inboxes
  readonly #owner: InboxOwner
  readonly #responses = new Fifo<Uint8Array>()
  #sizeBytes = 0
  #task: Task<void> | undefined
  #onEmpty: (() => void) | undefined
  #hasFailed = false

  constructor(inboxes: Inboxes, owner: InboxOwner) {
    this.#inboxes = inboxes
    this.#owner = owner
  }

  /** @param response is copied */
  add(response: Uint8Array): void {
    if (this.#hasFailed) return
    this.#responses.push(Buffer.from(response))
    this.#count(response.length + RESPONSE_BYTES)
    if (this.#task === undefined) {
      this.#task = this.#handleAll()
      this.#inboxes.run(this.#task)
    }
    if (this.#sizeBytes >= INBOX_BYTES_MAX) {
      this.#owner.pause(true)
      // Resuming delivers responses, which must not happen within a step.
      this.#onEmpty = () => this.#inboxes.clock.soon(() => this.#owner.pause(false))
    }
    this.#inboxes.keepUp()
  }

  /** Calls `onEnd` once all responses have been handled. No more may be added. */
  end(onEnd: () => void): void {
    if (this.#task === undefined) onEnd()
    else this.#onEmpty = onEnd
  }

  *#handleAll(): Task<void> {
    try {
      while (this.#responses.size > 0) {
        const run: Uint8Array[] = []
        let bytes = 0
        while (bytes < RUN_BYTES && this.#responses.size > 0) {
          bytes += this.#responses.first!.length + RESPONSE_BYTES
          run.push(this.#responses.shift()!)
        }
        yield* this.#owner.handle(run)
        this.#count(-bytes)
        if (this.#responses.size > 0) yield
      }
      const onEmpty = this.#onEmpty
      this.#onEmpty = undefined
      this.#task = undefined
      onEmpty?.()
    } catch (error) {
      this.#hasFailed = true
      this.#count(-this.#sizeBytes)
      this.#owner.fail(error)
    }
  }

  #count(bytes: number): void {
    this.#sizeBytes += bytes
    this.#inboxes.totalBytes += bytes
  }
}

/** Runs the inboxes of all feeds, one step of each in turn, so that a busy feed does not delay a quiet one. */
export class Inboxes {
  readonly clock: Clock
  totalBytes = 0
  readonly #barrier: Barrier
  readonly #scheduler: Scheduler
  readonly #tasks = new Fifo<Task<void>>()
  #isScheduled = false

  constructor(clock: Clock, barrier: Barrier) {
    this.clock = clock
    this.#barrier = barrier
    this.#scheduler = new Scheduler(clock)
  }

  /** @param task must not throw */
  run(task: Task<void>): void {
    this.#tasks.push(task)
    if (!this.#isScheduled) this.#barrier.watch(this.#scheduler.run(this.#runAll(), { priority: 'watch' }))
    this.#isScheduled = true
  }

  keepUp(): void {
    while (this.totalBytes > TOTAL_BYTES_MAX) this.#step()
  }

  *#runAll(): Task<void> {
    while (this.#tasks.size > 0) {
      this.#step()
      if (this.#tasks.size > 0) yield
    }
    this.#isScheduled = false
  }

  #step(): void {
    const task = this.#tasks.shift()!
    if (task.next().done !== true) this.#tasks.push(task)
  }
}
