// @ts-check
// The keys and values of the aged database, and the requests for them. Every server gets the same ones.
import { randomBytes } from 'node:crypto'
import { etcdserverpb } from '@etcd-ts/api'
import { inParallel, keyOf } from '../fill.mjs'

const { KVService, WatchService } = etcdserverpb
const PREFIX = '/registry/pods/'
const VALUE_BYTES_MIN = 2048
const noise = randomBytes(10_240)
const PUTS_PER_TXN = 32

/** The range of `count` keys. @param {number} first @param {number} count */
export const rangeOf = (first, count) => ({ key: key(first), rangeEnd: key(first + count) })
/** @param {number} n */
export const key = (n) => keyOf(PREFIX, n)

export class Store {
  #client
  #seed

  /** @param {{ client(): import('@etcd-ts/grpc').GrpcClient }} server @param {number} keys @param {number} seed */
  constructor(server, keys, seed) {
    this.#client = server.client()
    this.keys = keys
    this.#seed = seed
  }

  /** @param {number} bound @returns a whole number below it */
  random(bound) {
    this.#seed = (this.#seed * 48_271) % 2_147_483_647
    return this.#seed % bound
  }

  /** @returns `count` different numbers below `bound`, in random order @param {number} count */
  sample(count, bound = this.keys) {
    const ranked = Array.from({ length: bound }, (_, n) => ({ n, rank: this.random(2 ** 31) }))
    return ranked
      .sort((a, b) => a.rank - b.rank)
      .slice(0, count)
      .map(({ n }) => n)
  }

  /** A put of 2 to 10 KiB. @param {number} n */
  putOf(n) {
    return {
      key: key(n),
      value: noise.subarray(0, VALUE_BYTES_MIN + this.random(noise.length - VALUE_BYTES_MIN)),
    }
  }

  /**
   * @template Request, Response
   * @param {{ path: string, request: { encode(message: Request): Uint8Array }, response: { decode(bytes: Uint8Array): Response } }} method
   * @param {NoInfer<Request>} message
   */
  async call({ path, request, response }, message) {
    return response.decode(await this.#client.unary(path, request.encode(message)))
  }

  /** @param {number[]} numbers */
  async putAll(numbers) {
    await inParallel(Math.ceil(numbers.length / PUTS_PER_TXN), 4, (/** @type {number} */ i) => {
      const puts = numbers.slice(i * PUTS_PER_TXN, (i + 1) * PUTS_PER_TXN).map((n) => this.putOf(n))
      /** @type {etcdserverpb.RequestOpInit[]} */
      const success = puts.map((value) => ({ request: { case: 'requestPut', value } }))
      return this.call(KVService.Txn, { success })
    })
  }

  async revision() {
    return (await this.call(KVService.Range, { key: Buffer.from('none') })).header?.revision ?? 0
  }

  /** @returns the mod revision of each key, by its number */
  async modRevisions() {
    const { kvs } = await this.call(KVService.Range, { ...rangeOf(0, this.keys), keysOnly: true })
    return kvs.map(({ modRevision }) => modRevision)
  }

  /** As Kubernetes updates: a put if the key is unchanged, and otherwise a get. @param {number} n @param {number} modRevision */
  guardedUpdate(n, modRevision) {
    const { CompareResult, CompareTarget } = etcdserverpb
    return this.call(KVService.Txn, {
      compare: [
        {
          key: key(n),
          target: CompareTarget.MOD,
          result: CompareResult.EQUAL,
          targetUnion: { case: 'modRevision', value: BigInt(modRevision) },
        },
      ],
      success: [{ request: { case: 'requestPut', value: this.putOf(n) } }],
      failure: [{ request: { case: 'requestRange', value: { key: key(n) } } }],
    })
  }

  /**
   * Watches with `prev_kv`.
   *
   * @param {etcdserverpb.WatchCreateRequestInit | etcdserverpb.WatchCreateRequestInit[]} create several share one stream
   * @param {(event: etcdserverpb.WatchResponse['events'][number]) => void} [onEvent]
   * @returns {Promise<(count: number) => Promise<void>>} once the watch exists, a function that waits for so many events in all
   */
  async watch(create, onEvent) {
    const { path, request, response } = WatchService.Watch
    const stream = this.#client.stream(path)
    let created = 0
    let events = 0
    /** @type {Error | undefined} */
    let failure
    /** @type {((value?: unknown) => void) | undefined} */
    let wake
    const next = () => new Promise((resolve) => (wake = resolve))
    stream.onMessage = (bytes) => {
      const message = response.decode(bytes)
      if (message.canceled) failure = new Error(`the watch was canceled: ${message.cancelReason}`)
      if (message.created) created++
      events += message.events.length
      if (onEvent) message.events.forEach(onEvent)
      wake?.()
    }
    stream.onEnd = ({ message }) => {
      failure = new Error(`the watch has ended: ${message}`)
      wake?.()
    }
    const creates = [create].flat()
    for (const each of creates)
      stream.write(
        request.encode({ requestUnion: { case: 'createRequest', value: { ...each, prevKv: true } } }),
      )
    for (; creates.length > created; await next()) if (failure) throw failure
    return async (count) => {
      for (; count > events; await next()) if (failure) throw failure
    }
  }

  /** Reads a snapshot, and discards it. @returns {Promise<void>} */
  backUp() {
    const { path, request } = etcdserverpb.MaintenanceService.Snapshot
    const stream = this.#client.stream(path)
    stream.write(request.encode({}))
    stream.halfClose()
    return new Promise((resolve, reject) => {
      stream.onEnd = ({ code, message }) => (code === 0 ? resolve() : reject(new Error(message)))
    })
  }

  close() {
    this.#client.close()
  }
}
