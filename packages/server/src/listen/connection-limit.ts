/** Keeps clients from taking the file descriptors that the log, the database and the other members need. */
import type { Socket } from 'node:net'
import { processLimit } from '@etcd-ts/platform'

/** Descriptors that clients cannot have; as many as in etcd. */
const RESERVED_DESCRIPTORS = 150

/** Counts the connections of clients, at all addresses of a member together. */
export class ConnectionLimit {
  readonly #descriptorsMax = processLimit('open files')
  readonly #connectionsMax = Math.max(this.#descriptorsMax - RESERVED_DESCRIPTORS, this.#descriptorsMax / 2)
  #connections = 0

  /** Counts a new connection until it closes. @returns why there is no room for it, or undefined */
  admit(socket: Socket): string | undefined {
    if (this.#connections >= this.#connectionsMax) {
      return (
        `too many client connections (${this.#connections}) for the limit of ${this.#descriptorsMax} open files; ` +
        'raise it with ulimit -n or LimitNOFILE'
      )
    }
    this.#connections++
    socket.once('close', () => this.#connections--)
    return undefined
  }
}
