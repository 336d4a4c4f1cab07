import { Worker } from 'node:worker_threads'
import { workerWithoutPreloads } from './preloads.ts'

/** The worker's reply: the request's sequence number, plus the error message and code if the sync failed. */
type Reply = number | [number: number, message: string, code: string | undefined]

/** Indexes into the shared memory. Must match `disk-sync-worker.ts`. */
const [NUMBER, REQUEST] = [0, 1]

interface Waiter {
  readonly request: number
  readonly resolve: () => void
  readonly reject: (error: Error) => void
}

/**
 * Runs fdatasync and fsync on a dedicated thread, in call order. In the libuv pool, a slow DNS lookup or password
 * hash would delay every write in the cluster.
 *
 * The thread starts on first use, and does not keep the process alive while idle. Requests are passed through shared
 * memory, which takes half as long as a message; `disk.bench.ts` measures the round trip.
 */
export class SyncThread {
  readonly #shared = new Int32Array(new SharedArrayBuffer(8))
  #worker: Worker | undefined
  #failure: Error | undefined
  /** Pending requests, oldest first. Only the first has been sent to the thread. */
  #waiters: Waiter[] = []

  /** Starts the thread early, so that the first sync does not pay for its startup. Idempotent. */
  start(): void {
    if (this.#worker !== undefined) return
    const worker = new Worker(new URL('./disk-sync-worker.js', import.meta.url), {
      name: 'disk-sync',
      workerData: this.#shared.buffer,
      ...workerWithoutPreloads(),
      // The thread opens no files.
      trackUnmanagedFds: false,
      resourceLimits: { maxOldGenerationSizeMb: 8, maxYoungGenerationSizeMb: 2, stackSizeMb: 1 },
    })
    worker.on('message', (reply: Reply) => this.#onReply(reply))
    worker.on('error', (error) => this.#died(error))
    worker.on('exit', () => this.#died(new Error('the disk sync thread has exited')))
    worker.unref()
    this.#worker = worker
  }

  datasync(descriptor: number): Promise<void> {
    return this.#submit(descriptor)
  }

  sync(descriptor: number): Promise<void> {
    return this.#submit(-1 - descriptor)
  }

  async stop(): Promise<void> {
    await this.#worker?.terminate()
    this.#died(new Error('the disk sync thread has been stopped'))
  }

  #submit(request: number): Promise<void> {
    this.start()
    return new Promise((resolve, reject) => {
      const worker = this.#worker
      if (worker === undefined || this.#failure !== undefined) {
        reject(this.#failure ?? new Error('no disk sync thread'))
        return
      }
      // Keep the process alive while a sync is pending.
      if (this.#waiters.length === 0) worker.ref()
      if (this.#waiters.push({ request, resolve, reject }) === 1) this.#send(request)
    })
  }

  #send(request: number): void {
    Atomics.store(this.#shared, REQUEST, request)
    Atomics.add(this.#shared, NUMBER, 1)
    Atomics.notify(this.#shared, NUMBER)
  }

  #onReply(reply: Reply): void {
    const [number, message, code] = typeof reply === 'number' ? [reply] : reply
    // Invariant: exactly one request is outstanding. Accepting any other reply could report unsynced data as durable.
    if (this.#waiters.length === 0 || number !== Atomics.load(this.#shared, NUMBER)) {
      this.#died(new Error('the disk sync thread replied to a request that is not pending'))
      return
    }
    const waiter = this.#waiters.shift()
    const [next] = this.#waiters
    if (next === undefined) this.#worker?.unref()
    else this.#send(next.request)
    if (message === undefined) waiter?.resolve()
    else
      waiter?.reject(
        Object.assign(new Error(message), { code, syscall: waiter.request < 0 ? 'fsync' : 'fdatasync' }),
      )
  }

  /** The outcome of the interrupted sync is unknown, so the failure is permanent and the thread is not restarted. */
  #died(error: Error): void {
    if (this.#failure !== undefined) return
    this.#failure = error
    this.#worker?.unref()
    const waiters = this.#waiters
    this.#waiters = []
    for (const waiter of waiters) waiter.reject(error)
  }
}
