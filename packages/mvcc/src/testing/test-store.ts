/** A test store on a backend in its own directory, and request helpers. */
import assert from 'node:assert/strict'
// oxlint-disable-next-line no-restricted-imports -- LMDB reads the file itself, which bypasses `Disk`
import { writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { ApiError, type ErrorReason, etcdserverpb } from '@etcd-ts/api'
import { type Backend, bucketNames, importBbolt, openLmdbBackend } from '@etcd-ts/backend'
import { Scheduler, type SchedulerOptions, systemClock, systemDisk } from '@etcd-ts/platform'
import { type Scope, SeededRandom, SimBackendFile, freeAfter, makeTempDir } from '@etcd-ts/testkit'
import type { Pairs } from '../results.ts'
import { PackedPairs } from '../rows/packed-pairs.ts'
import type { MvccStoreOptions } from '../store-options.ts'
import { MvccStore } from '../store.ts'
import type { ColdDisk } from './cold-disk.ts'

const rethrow = (error: unknown): never => {
  throw error
}

type TestStoreOptions = Partial<MvccStoreOptions> &
  SchedulerOptions & {
    /** Replaces LMDB with a simulated data file whose rows are cold. */
    readonly disk?: ColdDisk | undefined
  }

/** A store that can be closed and reopened in the same directory. */
export class TestStore {
  readonly path: string
  readonly #options: TestStoreOptions
  readonly #simulated = new SimBackendFile()
  backend: Backend
  store!: MvccStore

  private constructor(path: string, options: TestStoreOptions) {
    this.path = path
    this.#options = options
    this.backend = this.#openBackend()
  }

  get isCold(): boolean {
    return this.#options.disk !== undefined
  }

  #openBackend(): Backend {
    const { disk } = this.#options
    if (disk === undefined) return openBackend(this.path)
    return this.#simulated.open({ clock: systemClock, onWriteFailed: rethrow }, systemDisk, disk.cache)
  }

  static async open(scope: Scope, options: TestStoreOptions = {}): Promise<TestStore> {
    const test = new TestStore(join(makeTempDir(scope, 'mvcc'), 'db'), options)
    freeAfter(scope, () => test.close())
    await test.#openStore()
    return test
  }

  /** Opens an existing store at `path`, which must not be open elsewhere. */
  static async openAt(scope: Scope, path: string): Promise<TestStore> {
    const test = new TestStore(path, {})
    freeAfter(scope, () => test.close())
    await test.#openStore()
    return test
  }

  async #openStore(): Promise<void> {
    this.store = await MvccStore.open({
      backend: this.backend,
      clock: this.#options.disk?.clock ?? systemClock,
      random: new SeededRandom(1),
      scheduler: new Scheduler(this.#options.clock ?? systemClock, this.#options),
      compactionPauseMs: 0,
      onFailed: rethrow,
      ...this.#options,
    })
  }

  async close(): Promise<void> {
    await this.store.close()
    await this.backend.close()
  }

  /** Reopens the store after a clean shutdown. */
  async reopen(): Promise<void> {
    await this.close()
    this.backend = this.#openBackend()
    await this.#openStore()
  }

  /** Reopens the store after a simulated crash at which all writes so far were durable. */
  async crash(): Promise<void> {
    await this.backend.commit()
    await this.kill()
  }

  /** Reopens the store after a simulated crash that loses all writes that were not yet durable. */
  async kill(): Promise<void> {
    await this.store.close()
    await this.backend.abandon()
    this.backend = this.#openBackend()
    await this.#openStore()
  }
}

export function openBackend(path: string): Backend {
  return openLmdbBackend({ path, clock: systemClock, onWriteFailed: rethrow })
}

/** Exports a backend and imports it beside another one. @returns the path */
export async function carry(from: Backend, to: TestStore): Promise<string> {
  const file = await from.exportBbolt()
  const chunks: Uint8Array[] = []
  for await (const chunk of file.chunks()) chunks.push(chunk)
  const source = join(dirname(to.path), 'received')
  writeFileSync(source, Buffer.concat(chunks))
  const target = join(dirname(to.path), '5.snap.db')
  await importBbolt({ source, target })
  return target
}

export const bytes = (text: string): Uint8Array => Buffer.from(text, 'latin1')

export function putRequest(
  key: string,
  value = '',
  more: etcdserverpb.PutRequestInit = {},
): etcdserverpb.PutRequest {
  return etcdserverpb.PutRequest.create({ key: bytes(key), value: bytes(value), ...more })
}

export function deleteRequest(key: string, rangeEnd = '', prevKv = false): etcdserverpb.DeleteRangeRequest {
  return etcdserverpb.DeleteRangeRequest.create({ key: bytes(key), rangeEnd: bytes(rangeEnd), prevKv })
}

export function rangeRequest(
  key: string,
  rangeEnd = '',
  more: etcdserverpb.RangeRequestInit = {},
): etcdserverpb.RangeRequest {
  return etcdserverpb.RangeRequest.create({ key: bytes(key), rangeEnd: bytes(rangeEnd), ...more })
}

/** The encoded key-value pairs of a result, whether packed or not. */
export function unpacked(pairs: Pairs): Buffer[] {
  if (!(pairs instanceof PackedPairs)) return pairs.map((pair) => Buffer.from(pair))
  const packed = Buffer.concat(pairs.finish())
  const found: Buffer[] = []
  for (let at = 0; at < packed.length;) {
    at++ // the tag
    let length = 0
    for (let shift = 0; ; shift += 7) {
      const byte = packed[at++]!
      length += (byte & 0x7f) << shift
      if (byte < 0x80) break
    }
    found.push(packed.subarray(at, (at += length)))
  }
  return found
}

export const allKeys = rangeRequest('\0', '\0')

export const rangeOp = (request: etcdserverpb.RangeRequest): etcdserverpb.RequestOp => ({
  request: { case: 'requestRange', value: request },
})
export const putOp = (request: etcdserverpb.PutRequest): etcdserverpb.RequestOp => ({
  request: { case: 'requestPut', value: request },
})
export const deleteOp = (request: etcdserverpb.DeleteRangeRequest): etcdserverpb.RequestOp => ({
  request: { case: 'requestDeleteRange', value: request },
})
export const txnOp = (request: etcdserverpb.TxnRequest): etcdserverpb.RequestOp => ({
  request: { case: 'requestTxn', value: request },
})

export function txnRequest(
  success: etcdserverpb.RequestOp[],
  failure: etcdserverpb.RequestOp[] = [],
  compare: etcdserverpb.Compare[] = [],
): etcdserverpb.TxnRequest {
  return { compare, success, failure }
}

/** Every row of every bucket, as text. */
export function dump(backend: Backend): string[] {
  return bucketNames.flatMap((bucket) =>
    backend
      .range(bucket)
      .map(
        ([key, value]) =>
          `${bucket} ${Buffer.from(key).toString('hex')} ${Buffer.from(value).toString('hex')}`,
      ),
  )
}

/** The rows of the `key` bucket as `main/sub`, with `t` marking tombstones. */
export function revisions(backend: Backend): string[] {
  return backend.range('key').map(([key]) => {
    const buffer = Buffer.from(key)
    return `${buffer.readBigUInt64BE(0)}/${buffer.readBigUInt64BE(9)}${buffer.length > 17 ? 't' : ''}`
  })
}

export function refused(reason: ErrorReason): (error: unknown) => boolean {
  return (error) => {
    assert.ok(error instanceof ApiError, String(error))
    assert.equal(error.reason, reason)
    return true
  }
}
