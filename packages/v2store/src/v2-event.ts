import type { Task } from '@etcd-ts/platform'

export type V2Action =
  | 'get'
  | 'create'
  | 'set'
  | 'update'
  | 'delete'
  | 'compareAndSwap'
  | 'compareAndDelete'
  | 'expire'

/** An immutable node, as clients see it. */
export interface V2Node {
  /** The path in the store: `/1/a` for the client key `/a`. */
  readonly key: string
  /** The value of a file, which can be empty. Absent for directories and removed nodes. */
  readonly value?: string
  readonly dir?: true
  /** Expiration time in nanoseconds since the epoch. Absent if the node has no TTL. */
  readonly expirationNs?: bigint
  /** Seconds remaining at the time of the event, rounded up. Present whenever `expirationNs` is. */
  readonly ttl?: number
  /** The non-hidden children, if the request listed them. */
  readonly nodes?: readonly V2Node[]
  readonly modifiedIndex: number
  readonly createdIndex: number
}

/** A node whose children may be produced lazily, and can be iterated only once. */
export interface V2Listing extends Omit<V2Node, 'nodes'> {
  readonly nodes?: Iterable<V2Listing>
}

/** The immutable result of a request, which is also what watchers receive. */
export interface V2Event {
  readonly action: V2Action
  readonly node: V2Node
  readonly prevNode?: V2Node
  /** The store's index after the event. */
  readonly index: number
  /** Set if the event only refreshed a TTL. Such events are not delivered to watchers. */
  readonly refresh?: true
}

/** The result of a read, serialized as JSON. */
export interface V2Reading {
  /** The store's index. */
  readonly index: number
  readonly text: string
  /** The chunks that follow `text`; undefined if `text` is complete. */
  readonly rest: Iterator<string> | undefined
  /** Computes the UTF-8 size of the whole JSON. It may run later only if there is a `rest`. */
  readonly measure: () => Task<number>
}
