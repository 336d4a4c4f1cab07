import { type etcdserverpb, textOf } from '@etcd-ts/api'
import { type Child, type KeyReader, readChildren, type Target, wireRange } from '@etcd-ts/client/key-tools'

const PAGE_CHILDREN = 256

/** Reads the keyspace level by level, all at the revision of the first response. */
export class KeyLevels {
  readonly #target: Target
  readonly #serializable: boolean
  #revision = 0n

  constructor(target: Target, serializable = false) {
    this.#target = target
    this.#serializable = serializable
  }

  async range(request: etcdserverpb.RangeRequestInit): Promise<etcdserverpb.RangeResponse> {
    const response = await this.#target(({ kv }, options) =>
      kv.range({ ...request, revision: this.#revision, serializable: this.#serializable }, options),
    )
    this.#revision ||= BigInt(response.header!.revision)
    return response
  }

  /** Yields pages of the keys and sub-prefixes directly under `prefix`. */
  async *under(prefix: string): AsyncGenerator<readonly Child[], void, undefined> {
    const read: KeyReader = async (keys, limit) => {
      const { kvs } = await this.range({ ...wireRange(keys), keysOnly: true, limit: BigInt(limit) })
      return kvs.map(({ key }) => textOf(key))
    }
    let from: Uint8Array | undefined
    do {
      const { children, next } = await readChildren(read, prefix, { from, limit: PAGE_CHILDREN })
      yield children
      from = next
    } while (from !== undefined)
  }
}
