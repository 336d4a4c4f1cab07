import { etcdserverpb } from '@etcd-ts/api'
import {
  GrpcClient,
  type GrpcStream,
  type Scope,
  type WatchAnswer,
  type WatchEvent,
  eventually,
  freeAfter,
  show,
  watchAnswer,
} from '@etcd-ts/testkit'

type Stream = GrpcStream<etcdserverpb.WatchRequestInit, etcdserverpb.WatchResponse>
type Control = Omit<WatchAnswer, 'receivedMs' | 'fragment' | 'events'>

const WAIT_MS = 120_000

/** A watch stream that sends only the test's requests, and records every response. */
export class RawWatchStream {
  readonly answers: WatchAnswer[] = []
  /** The size of each response in bytes. */
  readonly sizes: number[] = []
  /** One per response. */
  readonly headers: etcdserverpb.ResponseHeader[] = []
  readonly stream: Stream
  isEnded = false

  /** @param endpoint `host:port` */
  constructor(scope: Scope, endpoint: string) {
    const grpc = new GrpcClient(endpoint)
    this.stream = grpc.open(etcdserverpb.WatchService.Watch, (response) => {
      this.answers.push(watchAnswer(response))
      this.sizes.push(etcdserverpb.WatchResponse.encodedSize(response))
      if (response.header !== undefined) this.headers.push(response.header)
    })
    void this.stream.ended.then(() => (this.isEnded = true))
    freeAfter(scope, () => {
      this.stream.cancel()
      grpc.close()
    })
  }

  send(request: etcdserverpb.WatchRequestInit): void {
    this.stream.send(request)
  }

  /** The responses for one watcher, or with -1 those for the whole stream. */
  of(watchId: bigint): WatchAnswer[] {
    return this.answers.filter((answer) => answer.watchId === watchId)
  }

  /** The events of the last watcher with this id. */
  eventsOf(watchId: bigint): WatchEvent[] {
    const answers = this.of(watchId)
    const from = answers.findLastIndex(({ created, canceled }) => created && !canceled)
    return answers.slice(from).flatMap(({ events }) => events)
  }

  /** What one watcher received, regardless of how its events were batched. */
  transcriptOf(watchId: bigint): (Control | WatchEvent)[] {
    return this.of(watchId).flatMap((answer): (Control | WatchEvent)[] => {
      const { receivedMs: _, fragment: __, events, ...control } = answer
      return events.length > 0 ? [...events] : [control]
    })
  }

  async until(what: string, isSo: () => boolean, timeoutMs = WAIT_MS): Promise<void> {
    await eventually(what, timeoutMs, () => {
      if (this.isEnded) throw new Error(`the stream has ended, waiting for ${what}`)
      return Promise.resolve(isSo() ? true : undefined)
    }).catch((error: unknown) => {
      throw new Error(`${String(error)}; it has told ${show(this.answers.slice(-5))}`, { cause: error })
    })
  }
}
