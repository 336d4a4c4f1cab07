import type { Limits } from '../etcd/calls.ts'
import { text } from '../etcd/codecs.ts'
import { EtcdError } from '../etcd/errors.ts'
import { everything } from '../etcd/keys.ts'
import type { Store } from '../etcd/store.ts'
import { putNew } from './put-new.ts'

/** A message of a topic. */
export interface Message<Value> {
  /** As it was published. */
  readonly value: Value
  /** Its place in the topic: `from` of the next one is one more. */
  readonly revision: number
}

/** Where a reader of a topic begins. */
export interface TopicOptions {
  /** The first revision to read. Default: messages that come from now on. */
  readonly from?: number | undefined
  /** A name whose place the topic remembers: it goes on behind the last message that was worked off, wherever it runs. */
  readonly consumer?: string | undefined
  /** Alias of `consumer`. */
  readonly reader?: string | undefined
  /** Ends the reading; its loop throws then. */
  readonly signal?: AbortSignal | undefined
}

/** Of `publish`. */
export interface PublishOptions extends Limits {
  /** Seconds until the message is deleted. Default: it stays. */
  readonly ttl?: number | undefined
}

/**
 * Messages for all who read them, in one order for all.
 *
 * ```ts
 * const news = new Topic(etcd.at('/news/', json<News>()))
 * await news.publish({ title: 'Hello' }, { ttl: 86_400 })
 * for await (const { value } of news.read({ reader: 'mailer' })) await mail(value)
 * ```
 */
export class Topic<Read, Written> {
  readonly #messages: Store<Read, Written>
  /** By reader: the revision of the last message that it has worked off. */
  readonly #offsets: Store

  /** @param store has nothing else below its prefix */
  constructor(store: Store<Read, Written>) {
    this.#messages = store.at('messages/')
    this.#offsets = store.at('readers/', text)
  }

  /** Adds a message behind all others. */
  publish(value: Written, options: PublishOptions = {}): Promise<void> {
    return putNew(this.#messages, value, options)
  }

  /**
   * Reads messages until the loop is left. A `reader` has worked a message off when it asks for the next one; one that dies before
   * gets the message again.
   */
  async *read({ from, reader, consumer = reader, signal }: TopicOptions = {}): AsyncGenerator<
    Message<Read>,
    void,
    undefined
  > {
    let last = await this.#offsetOf(consumer, signal)
    if (last === undefined) {
      last = from === undefined ? await this.#newest(signal) : from - 1
      // Also before the first message, so that those are not missed that come while the reader is away.
      await this.#commit(consumer, last, signal)
    }
    for await (const message of this.#after(last, signal)) {
      yield message
      await this.#commit(consumer, message.revision, signal)
    }
  }

  async #offsetOf(
    consumer: string | undefined,
    signal: AbortSignal | undefined,
  ): Promise<number | undefined> {
    if (consumer === undefined) return undefined
    const { value } = await this.#offsets.get(consumer, { signal })
    return value === undefined ? undefined : Number(value)
  }

  async #commit(
    consumer: string | undefined,
    revision: number,
    signal: AbortSignal | undefined,
  ): Promise<void> {
    if (consumer === undefined) return
    try {
      await this.#offsets.put(consumer, String(revision), { signal, timeoutMs: Infinity })
    } catch (error) {
      // At worst the message is read again: the place after the next one is remembered, too.
      if (!(error instanceof EtcdError && error.outcome === 'unknown')) throw error
    }
  }

  async *#after(
    last: number,
    signal: AbortSignal | undefined,
  ): AsyncGenerator<Message<Read>, void, undefined> {
    const watch = this.#messages.watch(everything, { from: last + 1, only: 'put', signal })
    for await (const { revision, events, gap } of watch) {
      if (gap) {
        // The history of changes is gone; the messages are there all the same.
        const messages = this.#messages.list(everything, { sort: 'created', signal, timeoutMs: Infinity })
        for (const { value, revision } of await messages.all()) if (revision > last) yield { value, revision }
        last = messages.revision!
      } else if (revision > last) {
        for (const event of events) if (event.type === 'put') yield { value: event.value, revision }
        last = revision
      }
    }
  }

  async #newest(signal: AbortSignal | undefined): Promise<number> {
    const listing = this.#messages.list(everything, { limit: 1, keysOnly: true, signal })
    await listing.all()
    return listing.revision!
  }
}
