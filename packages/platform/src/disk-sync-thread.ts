import { Worker } from 'node:worker_threads'

/** The worker's answer: the number of the request, with the message and code of the error if there was one. */
type Reply = number | [number: number, message: string, code: string | undefined]

/** Places in the memory that both threads share; `disk-sync-worker.ts` uses the same ones. */
const [NUMBER, REQUEST] = [0, 1]

interface Waiter {
  readonly request: number
  readonly resolve: () => void
  readonly reject: (error: Error) => void
}

/**
 * Runs fdatasync and fsync on a thread of its own, in the order of the calls. In libuv's pool a slow name look-up or password
 * hash would hold up every write of the cluster.
 *
 * The thread starts with the first use, and does not keep the process alive while it is idle. Requests go through shared
 * memory, which takes half as long as a message; `disk.bench.ts` measures the round trip.
 */
export class SyncThread {
  readonly #shared = new Int32Array(new SharedArrayBuffer(8))
  #worker: Worker | undefined
  #failure: Error | undefined
  /** Requests without an answer, oldest first. The thread works on the first one. */
  #waiters: Waiter[] = []

  /** Starts the thread unless it is running, so that the first sync does not have to wait for it. */
  start(): void {
    if (this.#worker !== undefined) return
    const worker = new Worker(new URL('./disk-sync-worker.js', import.meta.url), {
      name: 'disk-sync',
      workerData: this.#shared.buffer,
      // The thread needs no loaders and no inspector, and it opens no files.
      execArgv: [],
      trackUnmanagedFds: false,
      resourceLimits: { maxOldGenerationSizeMb: 8, maxYoungGenerationSizeMb: 2, stackSizeMb: 1 },
    })
    worker.on('message', (reply: Reply) => this.#onReply(reply))
    worker.on('error', (error) => this.#died(error))
    worker.on('exit', () => this.#died(new Error('the thread for disk syncs has ended')))
    worker.unref()
    this.#worker = worker
  }

  datasync(descriptor: number): Promise<void> {
    return this.#submit(descriptor)
  }

  sync(descriptor: number): Promise<void> {
    return this.#submit(-1 - descriptor)
  }

  /** Ends the thread. It cannot be started again. */
  async stop(): Promise<void> {
    await this.#worker?.terminate()
    this.#died(new Error('the thread for disk syncs has been stopped'))
  }

  #submit(request: number): Promise<void> {
    this.start()
    return new Promise((resolve, reject) => {
      const worker = this.#worker
      if (worker === undefined || this.#failure !== undefined) {
        reject(this.#failure ?? new Error('no thread for disk syncs'))
        return
      }
      // Keeps the process alive until the sync is done.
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
    // The thread has one request at a time. An answer to any other one would call a file durable that may not be.
    if (this.#waiters.length === 0 || number !== Atomics.load(this.#shared, NUMBER)) {
      this.#died(new Error('the thread for disk syncs has answered a request that is not under way'))
      return
    }
    const waiter = this.#waiters.shift()
    const [next] = this.#waiters
    if (next === undefined) this.#worker?.unref()
    else this.#send(next.request)
    if (message === undefined) waiter?.resolve()
    else waiter?.reject(Object.assign(new Error(message), { code }))
  }

  /** Nobody can know whether the lost sync was done, so the thread is not started again. */
  #died(error: Error): void {
    if (this.#failure !== undefined) return
    this.#failure = error
    this.#worker?.unref()
    const waiters = this.#waiters
    this.#waiters = []
    for (const waiter of waiters) waiter.reject(error)
  }
}
