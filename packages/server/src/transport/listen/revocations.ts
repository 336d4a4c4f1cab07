import type { Socket } from 'node:net'
import { systemClock } from '@etcd-ts/platform'

/** Polling, because file events miss the symbolic links with which Kubernetes replaces a secret. */
const CHECK_INTERVAL_MS = 1000

/** A certificate revocation list (CRL). Each read of `current` reloads the file if it has changed. */
export interface CurrentCrl {
  readonly current: ReadonlySet<bigint>
}

/** Closes a listener's open connections when its CRL revokes one of their certificates. */
export class Revocations {
  readonly #crl: CurrentCrl
  readonly #onRevoked: (socket: Socket, serial: bigint) => void
  readonly #serialsByConnection = new Map<Socket, readonly bigint[]>()
  /** No tracked connection has one of these serial numbers. */
  #revoked: ReadonlySet<bigint> = new Set()
  #isPolling = false

  /** @param onRevoked called just before a connection is closed */
  constructor(crl: CurrentCrl, onRevoked: (socket: Socket, serial: bigint) => void) {
    this.#crl = crl
    this.#onRevoked = onRevoked
  }

  /** Rereads the CRL, and closes the connections that it revokes. @returns the revoked serial numbers */
  refresh(): ReadonlySet<bigint> {
    const revoked = this.#crl.current
    if (revoked !== this.#revoked) {
      this.#revoked = revoked
      for (const [socket, serials] of this.#serialsByConnection) this.#closeIfRevoked(socket, serials)
    }
    return revoked
  }

  /** Tracks a connection until it closes. Closes it now if the CRL has changed while its verification waited for DNS. */
  track(socket: Socket, serials: readonly bigint[]): void {
    this.#closeIfRevoked(socket, serials)
    if (socket.destroyed) return
    this.#serialsByConnection.set(socket, serials)
    socket.once('close', () => this.#serialsByConnection.delete(socket))
    if (!this.#isPolling) this.#poll()
  }

  /** Polls for as long as there are connections. The timer does not keep the process alive. */
  #poll(): void {
    this.#isPolling = this.#serialsByConnection.size > 0
    if (!this.#isPolling) return
    systemClock.setTimer(CHECK_INTERVAL_MS, () => {
      this.refresh()
      this.#poll()
    })
  }

  #closeIfRevoked(socket: Socket, serials: readonly bigint[]): void {
    const serial = serials.find((each) => this.#revoked.has(each))
    if (serial === undefined || socket.destroyed) return
    this.#onRevoked(socket, serial)
    socket.destroy()
  }
}
