// @ts-check
// A load in the style of a Kubernetes API server. Every instance makes the same requests.
import { randomBytes } from 'node:crypto'
import { etcdserverpb } from '@etcd-ts/api'
import { fill, keyOf } from '../fill.mjs'

const { KVService, LeaseService, WatchService } = etcdserverpb
const OBJECTS = '/registry/objects/'
const EVENTS = '/registry/events/'
const END = Buffer.from('/registry0')
const EVENT_TTL_SECONDS = 120n
const bytes = randomBytes(500_000)

export class Churn {
  #server
  #client
  #objects
  #seed = 1
  #events = 0
  #revision = 0
  #nextCompaction = 0

  /**
   * @param {import('../servers.mjs').Server} server
   * @param {number} objects their mean size is 4.3 kB
   */
  constructor(server, objects) {
    this.#server = server
    this.#client = server.client()
    this.#objects = objects
  }

  #random() {
    this.#seed = (this.#seed * 48_271) % 2_147_483_647
    return this.#seed / 2_147_483_647
  }

  /** 30 % have 500 bytes, 0.5 % have 20 to 500 kB, and the others 1 to 14 kB. */
  #value() {
    const kind = this.#random()
    if (kind < 0.3) return bytes.subarray(0, 500)
    return bytes.subarray(0, kind < 0.995 ? 1000 * 14 ** this.#random() : 20_000 * 25 ** this.#random())
  }

  /** Four of five requests are for every fifth object. */
  #key() {
    const k = Math.floor(this.#random() * this.#objects)
    return keyOf(OBJECTS, this.#random() < 0.8 ? k - (k % 5) : k)
  }

  /**
   * @template Request, Response
   * @param {{ path: string, request: { encode(message: Request): Uint8Array }, response: { decode(bytes: Uint8Array): Response } }} method
   * @param {NoInfer<Request>} message
   */
  async #call({ path, request, response }, message) {
    return response.decode(await this.#client.unary(path, request.encode(message)))
  }

  /** Creates the objects, and watches all keys from then on. */
  async prepare() {
    await fill(this.#server, OBJECTS, this.#objects, { makeValue: () => this.#value(), perTxn: 20 })
    const { path, request } = WatchService.Watch
    const watch = this.#client.stream(path)
    watch.onEnd = ({ message }) => {
      throw new Error(`the watch has ended: ${message}`)
    }
    const value = { key: Buffer.from(EVENTS), rangeEnd: END, prevKv: true }
    watch.write(request.encode({ requestUnion: { case: 'createRequest', value } }))
  }

  /** @param {etcdserverpb.PutRequestInit} value */
  async #put(value) {
    const { header } = await this.#call(KVService.Txn, {
      success: [{ request: { case: 'requestPut', value } }],
    })
    this.#revision = header?.revision ?? 0
  }

  update() {
    return this.#put({ key: this.#key(), value: this.#value() })
  }

  get() {
    return this.#call(KVService.Range, { key: this.#key() })
  }

  list() {
    return this.#call(KVService.Range, { key: this.#key(), rangeEnd: END, limit: 500n })
  }

  async grant() {
    return (await this.#call(LeaseService.LeaseGrant, { TTL: EVENT_TTL_SECONDS })).ID
  }

  /** @param {bigint} lease */
  addEvent(lease) {
    return this.#put({ key: keyOf(EVENTS, this.#events++), value: bytes.subarray(0, 800), lease })
  }

  /** Compacts to the revision of the previous call. */
  async compact() {
    const revision = BigInt(this.#nextCompaction)
    this.#nextCompaction = this.#revision
    if (revision > 0n) await this.#call(KVService.Compact, { revision })
  }
}
