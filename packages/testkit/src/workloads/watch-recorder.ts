import { etcdserverpb } from '@etcd-ts/api'
import { eventually } from '../clients/eventually.ts'
import { GrpcClient } from '../clients/grpc-client.ts'
import type { GrpcStream } from '../clients/grpc-stream.ts'
import { type Scope, freeAfter } from '../base/scope.ts'
import { show } from '../base/show.ts'
import {
  type WatchAnswer,
  type WatchAsk,
  type WatchEvent,
  type WatchHistory,
  type WatchLife,
  askForProgress,
  isProgress,
  watchAnswer,
  watchCancel,
  watchCreate,
} from '../checkers/watch-history.ts'

const { WatchService } = etcdserverpb
const WAIT_MS = 120_000

export interface WatchRecorderOptions {
  /** `host:port` of the eligible members. Called for each new stream, which connects to the first. */
  readonly endpoints: () => readonly string[]
  /**
   * Whether to trust requested progress notifications; etcd before 3.4.25 sends them ahead of events. Default: true.
   */
  readonly trustsAskedProgress?: boolean
}

/**
 * Runs any number of watchers on one stream, and records every response. When the stream breaks, or on `reconnect`,
 * it opens another, and each watcher resumes after its last complete revision. A watcher that was cancelled by a
 * compaction resumes at the oldest available revision.
 */
export class WatchRecorder {
  readonly #options: WatchRecorderOptions
  readonly #watches: RecordedWatch[] = []
  /** The watchers of the current stream. */
  #byId = new Map<bigint, Life>()
  /** The watchers whose creation is not yet confirmed, in request order. */
  #asked: Life[] = []
  #grpc: GrpcClient | undefined
  /** Undefined between two streams. */
  #stream: GrpcStream<etcdserverpb.WatchRequestInit, etcdserverpb.WatchResponse> | undefined
  #isPaused = false
  #isStopped = false
  /** Set when a response violates the protocol. */
  #failure: Error | undefined
  /** The number of stream breaks, deliberate or not. */
  breaks = 0
  /** The number of responses to progress requests. */
  progressAnswers = 0

  /** Opens a stream. */
  constructor(scope: Scope, options: WatchRecorderOptions) {
    this.#options = options
    freeAfter(scope, () => this.stop())
    this.#open()
  }

  get watches(): readonly RecordedWatch[] {
    return this.#watches
  }

  /** Requests a watcher without waiting for its creation. */
  watch(name: string, ask: WatchAsk): RecordedWatch {
    const watch = new RecordedWatch(name, ask)
    this.#watches.push(watch)
    this.#begin(watch)
    return watch
  }

  /** Requests a watcher, and waits until the server has created or rejected it. */
  async watching(name: string, ask: WatchAsk): Promise<RecordedWatch> {
    const watch = this.watch(name, ask)
    await this.until(`${name} to be created`, () => watch.lives.some(({ answers }) => answers.length > 0))
    return watch
  }

  /** Cancels a watcher permanently, as soon as it has been created. */
  cancel(watch: RecordedWatch): void {
    watch.isCanceled = true
    const life = watch.current
    if (life !== undefined) this.#cancelLife(life)
  }

  #cancelLife(life: Life): void {
    if (life.id === undefined || life.cancelAskedMs !== undefined || !life.isOpen) return
    life.cancelAskedMs = performance.now()
    this.#stream?.send(watchCancel(life.id))
  }

  askForProgress(): void {
    this.#stream?.send(askForProgress)
  }

  /** Breaks the stream abruptly. */
  reconnect(): void {
    this.#stream?.cancel()
  }

  /** Stops reading until `resume`. */
  pause(): void {
    this.#isPaused = true
    this.#stream?.pause()
  }

  resume(): void {
    this.#isPaused = false
    this.#stream?.resume()
  }

  /** Waits until the received responses satisfy a condition. */
  async until(what: string, isSo: () => boolean, timeoutMs = WAIT_MS): Promise<void> {
    await eventually(what, timeoutMs, () => {
      if (this.#failure !== undefined) throw this.#failure
      return Promise.resolve(isSo() ? true : undefined)
    })
  }

  /** Closes the stream, leaving the recorded state as it is. */
  stop(): void {
    this.#isStopped = true
    this.#stream?.cancel()
    this.#grpc?.close()
  }

  #open(): void {
    const [endpoint] = this.#options.endpoints()
    if (endpoint === undefined) throw new Error('no member may be asked')
    const grpc = new GrpcClient(endpoint)
    this.#grpc = grpc
    const stream = grpc.open(WatchService.Watch, (response) => {
      if (stream === this.#stream) this.#receive(response)
    })
    this.#stream = stream
    if (this.#isPaused) stream.pause()
    void stream.ended.then(() => this.#ended(grpc))
    for (const watch of this.#watches) if (!watch.isOver) this.#begin(watch)
  }

  #ended(grpc: GrpcClient): void {
    grpc.close()
    for (const life of [...this.#byId.values(), ...this.#asked]) life.isOpen = false
    this.#byId = new Map()
    this.#asked = []
    this.#stream = undefined
    if (this.#isStopped) return
    this.breaks += 1
    // Connecting to a dead member fails immediately, so pause before retrying.
    setTimeout(() => {
      if (!this.#isStopped) this.#open()
    }, 20)
  }

  /** If there is no stream now, the next one creates all watchers. */
  #begin(watch: RecordedWatch): void {
    if (this.#stream === undefined) return
    const life = new Life(watch)
    watch.lives.push(life)
    this.#asked.push(life)
    this.#stream.send(watchCreate(life.ask))
  }

  #receive(response: etcdserverpb.WatchResponse): void {
    const answer = watchAnswer(response)
    if (answer.created) {
      const life = this.#asked.shift()
      if (life === undefined) {
        this.#failure = new Error('a watcher that nobody asked for')
        return
      }
      life.take(answer)
      if (answer.canceled) return
      life.id = answer.watchId
      this.#byId.set(life.id, life)
      if (life.watch.isCanceled) this.#cancelLife(life)
    } else if (answer.watchId === -1n && isProgress(answer) && !this.#byId.has(-1n)) {
      this.progressAnswers += 1
      if (this.#options.trustsAskedProgress === false) return
      for (const life of this.#byId.values()) if (life.isOpen) life.take(answer)
    } else {
      const life = this.#byId.get(answer.watchId)
      if (life === undefined) {
        this.#failure = new Error(`nobody has this watcher: ${show(answer)}`)
        return
      }
      life.take(answer)
      if (answer.compactRevision > 0) this.#goOnAfterCompaction(life)
    }
  }

  #goOnAfterCompaction(life: Life): void {
    // The watcher blocks progress notifications on its stream until the client cancels it too.
    if (life.cancelAskedMs === undefined) this.#stream?.send(watchCancel(life.id ?? 0n))
    life.cancelAskedMs ??= performance.now()
    if (!life.watch.isCanceled) this.#begin(life.watch)
  }
}

/** A watcher of a `WatchRecorder`, across reconnections. */
export class RecordedWatch implements WatchHistory {
  readonly name: string
  readonly ask: WatchAsk
  readonly lives: Life[] = []
  isCanceled = false

  constructor(name: string, ask: WatchAsk) {
    this.name = name
    this.ask = ask
  }

  get current(): Life | undefined {
    return this.lives.at(-1)
  }

  /** Whether the watcher was rejected, or cancelled by the client. */
  get isOver(): boolean {
    return this.isCanceled || this.current?.isRefused === true
  }

  /** The first revision that it has not received completely; initially, its start revision. */
  get nextRevision(): number {
    return this.current?.nextRevision ?? this.ask.startRevision ?? 0
  }

  get answers(): WatchAnswer[] {
    return this.lives.flatMap((life) => life.answers)
  }

  get events(): WatchEvent[] {
    return this.answers.flatMap(({ events }) => events)
  }
}

class Life implements WatchLife {
  readonly watch: RecordedWatch
  readonly ask: WatchAsk
  readonly answers: WatchAnswer[] = []
  id: bigint | undefined
  cancelAskedMs: number | undefined
  isOpen = true
  isRefused = false
  nextRevision: number

  constructor(watch: RecordedWatch) {
    this.watch = watch
    this.nextRevision = watch.nextRevision
    this.ask = { ...watch.ask, startRevision: this.nextRevision }
  }

  take(answer: WatchAnswer): void {
    this.answers.push(answer)
    const { revision, created, canceled, compactRevision, fragment, events } = answer
    if (canceled) {
      this.isOpen = false
      if (created) this.isRefused = true
      if (compactRevision > 0) this.nextRevision = compactRevision
    } else if (created) {
      if (this.nextRevision === 0) this.nextRevision = revision + 1
    } else if (isProgress(answer)) {
      this.nextRevision = Math.max(this.nextRevision, revision + 1)
    } else if (!fragment) {
      this.nextRevision = (events.at(-1)?.kv.modRevision ?? revision) + 1
    }
  }
}
