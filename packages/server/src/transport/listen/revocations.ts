import type { Socket } from 'node:net'
import { systemClock } from '@etcd-ts/platform'
import { type Revocable, type RevokedSerials, isRevoked } from '@etcd-ts/platform/tls'

/** Polling, because file events miss the symbolic links with which Kubernetes replaces a secret. */
const CHECK_INTERVAL_MS = 1000

/** A certificate revocation list (CRL). Each read of `current` reloads the file if it has changed. */
export interface CurrentCrl {
  readonly current: RevokedSerials
}

/** Closes a listener's open connections when its CRL revokes one of their certificates. */
export class Revocations {
  readonly #crl: CurrentCrl
  readonly #onRevoked: (socket: Socket, serial: bigint) => void
  readonly #chains = new Map<Socket, readonly Revocable[]>()
  /** No tracked connection is revoked by these. */
  #revoked: RevokedSerials = new Map()
  #isPolling = false

  /** @param onRevoked called just before a connection is closed */
  constructor(crl: CurrentCrl, onRevoked: (socket: Socket, serial: bigint) => void) {
    this.#crl = crl
    this.#onRevoked = onRevoked
  }

  /** Rereads the CRL, and closes the connections that it revokes. @returns the revoked serial numbers */
  refresh(): RevokedSerials {
    const revoked = this.#crl.current
    if (revoked !== this.#revoked) {
      this.#revoked = revoked
      for (const [socket, chain] of this.#chains) this.#closeIfRevoked(socket, chain)
    }
    return revoked
  }

  /** Tracks a connection until it closes. Closes it now if the CRL has changed while its verification waited for DNS. */
  track(socket: Socket, chain: readonly Revocable[]): void {
    this.#closeIfRevoked(socket, chain)
    if (socket.destroyed) return
    this.#chains.set(socket, chain)
    socket.once('close', () => this.#chains.delete(socket))
    if (!this.#isPolling) this.#poll()
  }

  /** Polls for as long as there are connections. The timer does not keep the process alive. */
  #poll(): void {
    this.#isPolling = this.#chains.size > 0
    if (!this.#isPolling) return
    systemClock.setTimer(CHECK_INTERVAL_MS, () => {
      this.refresh()
      this.#poll()
    })
  }

  #closeIfRevoked(socket: Socket, chain: readonly Revocable[]): void {
    const serial = chain.find((each) => isRevoked(each, this.#revoked))?.serial
    if (serial === undefined || socket.destroyed) return
    this.#onRevoked(socket, serial)
    socket.destroy()
  }
}
