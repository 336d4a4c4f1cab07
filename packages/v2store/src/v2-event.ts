export type V2Action =
  'get' | 'create' | 'set' | 'update' | 'delete' | 'compareAndSwap' | 'compareAndDelete' | 'expire'

/** A node, in the form that clients see. It never changes. */
export interface V2Node {
  /** The path in the store: `/1/a` for the users' key `/a`. */
  readonly key: string
  /** The value of a file, which can be empty. Absent for directories and removed nodes. */
  readonly value?: string
  readonly dir?: true
  /** The time at which it expires, in nanoseconds since the epoch. Absent if it does not expire. */
  readonly expirationNs?: bigint
  /** The remaining seconds at the time of the event, rounded up. Present with `expirationNs`. */
  readonly ttl?: number
  /** The children that are not hidden, if the request asked for them. */
  readonly nodes?: readonly V2Node[]
  readonly modifiedIndex: number
  readonly createdIndex: number
}

/** A node whose children can be made while they are taken, once. */
export interface V2Listing extends Omit<V2Node, 'nodes'> {
  readonly nodes?: Iterable<V2Listing>
}

/** The result of a request, and the message to watchers. It never changes. */
export interface V2Event {
  readonly action: V2Action
  readonly node: V2Node
  readonly prevNode?: V2Node
  /** The store's index after the event. */
  readonly index: number
  /** Whether the event only renewed the node's life. Watchers do not get such events. */
  readonly refresh?: true
}

/** What a read finds, as the JSON of its event. */
export interface V2Reading {
  /** The store's index. */
  readonly index: number
  readonly text: string
  /** What follows the text; undefined when that is all. */
  readonly rest: Iterator<string> | undefined
}
