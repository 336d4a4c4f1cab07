import { messageOf } from '@etcd-ts/platform'
import type { Entry } from '@etcd-ts/raft'

/** The content of a committed entry is at fault, rather than this member's state. The message continues "log entry N". */
export class InvalidEntry extends Error {
  static undecodable(cause: unknown): InvalidEntry {
    return new InvalidEntry(`cannot be decoded (${messageOf(cause)})`, { cause })
  }

  /** The error that stops the member. Every member fails on the same entry, and again after a restart. */
  at({ index }: Entry): Error {
    return new Error(
      `log entry ${index} ${this.message}. Neither etcd nor etcd-ts writes such an entry: ` +
        'find out which other program can reach the peer port, and restore the cluster from a snapshot',
      { cause: this.cause },
    )
  }
}

/** @throws Error that names the entry, if `decode` throws */
export function decoded<Content>(entry: Entry, decode: (data: Uint8Array) => Content): Content {
  try {
    return decode(entry.data ?? new Uint8Array())
  } catch (error) {
    throw InvalidEntry.undecodable(error).at(entry)
  }
}
