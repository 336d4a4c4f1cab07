/** Keeps clients from exhausting the file descriptors that the WAL, the database and peer connections need. */
import type { Socket } from 'node:net'
import { processLimit } from '@etcd-ts/platform'

/** Descriptors reserved for internal use; etcd reserves the same number. */
const RESERVED_DESCRIPTORS = 150

export class ConnectionLimit {
  readonly #descriptorsMax = processLimit('open files')
  readonly #connectionsMax = Math.max(this.#descriptorsMax - RESERVED_DESCRIPTORS, this.#descriptorsMax / 2)
  #connections = 0

  /** Counts a connection until it closes. @returns the reason if it must be rejected */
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
