import type { Caller } from '../caller.ts'
import { WatchStream, type WatchStreamOptions } from './watch-stream.ts'
import type { MessageLimit, Watcher, WatchOptions, WatchRequest } from './watch-types.ts'

const BUFFER_BYTES = 1024 * 1024

/** Multiplexes watchers with the same options onto shared streams. A stream closes with its last watcher. */
export class WatchClient {
  readonly #caller: Caller
  readonly #bufferBytes: number
  readonly #messageLimit: MessageLimit
  /** Keyed by `shareOf(options)`. */
  readonly #shared = new Map<string, WatchStream>()

  /** See `watchBufferBytes` and `messageLimit` in `TransportClientOptions`. */
  constructor(caller: Caller, bufferBytes = BUFFER_BYTES, messageLimit?: MessageLimit) {
    this.#caller = caller
    this.#bufferBytes = bufferBytes
    this.#messageLimit = messageLimit
  }

  watch(request: WatchRequest, options: WatchOptions = {}): Watcher {
    const isAlone = options.ownStream === true || options.resume === false
    const stream = isAlone ? this.#open(options) : this.#share(options)
    return stream.watch(request, options)
  }

  requestProgress(options: Pick<WatchOptions, 'requireLeader' | 'endWithoutLeader'>): void {
    this.#shared.get(shareOf(options))?.requestProgress()
  }

  #share(options: WatchOptions): WatchStream {
    const share = shareOf(options)
    const open = this.#shared.get(share)
    if (open !== undefined) return open
    const stream = this.#open(options, {
      onIdle: () => this.#shared.delete(share),
      onSlow: (watcher) => this.#open(options).adopt(watcher),
    })
    this.#shared.set(share, stream)
    return stream
  }

  #open(
    { requireLeader = false, endWithoutLeader = false, resume = true, decode }: WatchOptions,
    events?: Pick<WatchStreamOptions, 'onIdle' | 'onSlow'>,
  ): WatchStream {
    return new WatchStream({
      caller: this.#caller,
      bufferBytes: this.#bufferBytes,
      messageLimit: this.#messageLimit,
      requireLeader,
      endWithoutLeader,
      resume,
      decode,
      ...events,
    })
  }
}

function shareOf({ requireLeader = false, endWithoutLeader = false }: WatchOptions): string {
  return `${requireLeader} ${endWithoutLeader}`
}
