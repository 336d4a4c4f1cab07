/** A consumer that is this many messages behind no longer waits a round trip for each. */
const BACKLOG_MIN = 16
/** Leaving the loop waits for a commit in the background, which must therefore end even while the cluster is down. */
const IN_BACKGROUND = { timeoutMs: 5000 }

/** Stores an offset, by default without a timeout. Resolves to the revision of that write, or to 0 if it is unknown. */
type PutOffset = (offset: number, limits?: { readonly timeoutMs: number }) => Promise<number>

/** Commits a consumer's offsets in order, one request at a time. */
export class OffsetCommits {
  readonly #put: PutOffset
  /** The revision of a recent commit. Messages before it were already waiting then. */
  #backlogEnd = 0
  /** How many of those have been processed. */
  #backlog = 0
  #latest = 0
  #sending: Promise<void> | undefined

  constructor(put: PutOffset) {
    this.#put = put
  }

  /** Resolves when the next message may be delivered. @throws the error of a commit that it waits for */
  async commit(offset: number): Promise<void> {
    if (offset > this.#backlogEnd) {
      await this.#sending
      this.#backlog = 0
      this.#backlogEnd = await this.#put(offset)
    } else if (++this.#backlog < BACKLOG_MIN) {
      await this.#put(offset)
    } else {
      this.#latest = offset
      this.#sending ??= this.#sendLatest()
    }
  }

  /** Resolves when no commit is in flight. If the last one has failed, its messages are delivered again. */
  async settled(): Promise<void> {
    await this.#sending
  }

  async #sendLatest(): Promise<void> {
    try {
      for (let sent = 0; sent !== this.#latest;) await this.#put((sent = this.#latest), IN_BACKGROUND)
    } catch {
      // The consumer waits for the next commit, and gets its error.
      this.#backlogEnd = 0
    } finally {
      this.#sending = undefined
    }
  }
}
