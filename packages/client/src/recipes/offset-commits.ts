/** A consumer that is this many messages behind no longer waits a round trip for each. */
const BACKLOG_MIN = 16

/** Commits a consumer's offsets in order, one request at a time. */
export class OffsetCommits {
  readonly #put: (offset: number) => Promise<number>
  /** The revision of a recent commit. Messages before it were already waiting then. */
  #backlogEnd = 0
  /** How many of those have been processed. */
  #backlog = 0
  #latest = 0
  #isSending = false
  #sent = Promise.resolve()

  /** @param put stores an offset, and resolves to the revision of that write, or to 0 if it is unknown */
  constructor(put: (offset: number) => Promise<number>) {
    this.#put = put
  }

  /** Resolves when the next message may be delivered. @throws the error of this commit or of an earlier one */
  async commit(offset: number): Promise<void> {
    if (offset > this.#backlogEnd) {
      await this.#sent
      this.#backlog = 0
      this.#backlogEnd = await this.#put(offset)
    } else if (++this.#backlog < BACKLOG_MIN) {
      await this.#put(offset)
    } else {
      this.#latest = offset
      if (this.#isSending) return
      await this.#sent
      this.#sent = this.#sendLatest()
      this.#sent.catch(() => undefined) // it may reject before it is awaited
    }
  }

  /** Resolves when no commit is in flight. If the last one has failed, its messages are delivered again. */
  settled(): Promise<void> {
    return this.#sent.catch(() => undefined)
  }

  async #sendLatest(): Promise<void> {
    this.#isSending = true
    try {
      for (let sent = 0; sent !== this.#latest;) await this.#put((sent = this.#latest))
    } finally {
      this.#isSending = false
    }
  }
}
