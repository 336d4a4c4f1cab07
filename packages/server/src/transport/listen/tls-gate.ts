import type { Socket } from 'node:net'
import { type Server, type TLSSocket, createServer } from 'node:tls'
import { messageOf, systemClock } from '@etcd-ts/platform'
import { destroyWhenReset, isReset, underlyingSocket } from '@etcd-ts/platform/sockets'
import { CertificateError, TrustedCas, revocablesOf, revokedText } from '@etcd-ts/platform/tls'
import { setVerifiedNames } from '../../state-machine/auth/common-name.ts'
import { BAD_CERTIFICATE_HEADER, peerErrorText } from '../peer/dial-error.ts'
import { verifyClient } from './client-certificate.ts'
import { Revocations } from './revocations.ts'
import type { CurrentTls, ListenerTls } from './tls.ts'

/** How long a rejected client gets to read the rejection, and one that has disconnected to reset the connection. */
const REJECTION_TIMEOUT_MS = 1000
const HANDSHAKE_TIMEOUT_MS = 10_000

/** Node cannot send a TLS alert, so our peers and tools just disconnect when they reject a certificate. */
const ABANDONED =
  "EOF: the client disconnected after receiving this server's certificate, and may have rejected it"
const UNUSED_REPORT_EVERY_MS = 60_000

/**
 * Sent to an HTTP/1.1 client whose certificate is rejected. etcd sends a TLS alert, but Node has already completed
 * the handshake by the time we verify.
 */
const HTTP1_REJECTION = `HTTP/1.1 401 Unauthorized\r\n${BAD_CERTIFICATE_HEADER}: bad certificate\r\nContent-Length: 0\r\nConnection: close\r\n\r\n`
/**
 * The HTTP/2 equivalent: GOAWAY with INADEQUATE_SECURITY (RFC 9113). No SETTINGS frame precedes it, because clients
 * would count the connection as successful and reconnect in a tight loop.
 */
const HTTP2_REJECTION = Buffer.concat([
  Buffer.from('000017070000000000' + '000000000000000c', 'hex'),
  Buffer.from('bad certificate'),
])

export interface TlsOutcome {
  accepted(socket: TLSSocket): void
  /** @param error worded as in Go */
  rejected(error: string, client: RejectedClient): void
}

export type Address = Pick<Socket, 'remoteAddress' | 'remotePort'>

export interface RejectedClient extends Address {
  /** Subject of the rejected certificate. */
  readonly subject?: string | undefined
}

export class TlsGate {
  readonly #server: Server
  readonly #tls: CurrentTls
  readonly #outcome: TlsOutcome
  readonly #revocations: Revocations | undefined
  #used: ListenerTls
  /** The CAs of `#used`, parsed on first use. */
  #cas: TrustedCas | undefined
  #nextUnusedReportMs = 0
  /** The connections that have been sent the certificate, until their handshake ends. */
  readonly #verifying = new WeakSet<TLSSocket>()

  constructor(tls: CurrentTls, outcome: TlsOutcome) {
    this.#tls = tls
    this.#outcome = outcome
    this.#used = tls.current
    this.#revocations =
      tls.crl && new Revocations(tls.crl, (socket, serial) => outcome.rejected(revokedText(serial), socket))
    const server = createServer({ handshakeTimeout: HANDSHAKE_TIMEOUT_MS, ...this.#used.options })
    // No other event passes a socket during its handshake. In TLS 1.3, the first keys are those that encrypt the certificate.
    server.on('keylog', (_, socket) => this.#reportIfAbandoned(socket))
    server.on('secureConnection', (socket) => {
      this.#verifying.delete(socket)
      // An HTTP/1.1 client may half-close before it has read the response.
      socket.allowHalfOpen = true
      destroyWhenReset(socket)
      if (this.#used.options.maxVersion === 'TLSv1.2') this.#reportIfUnused(socket)
      void this.#admit(socket)
    })
    server.on('tlsClientError', (error, socket) => {
      // The client may have disconnected. Only the TCP socket then still has its address.
      outcome.rejected(peerErrorText(error), underlyingSocket(socket))
      socket.destroy() // node:tls leaves it open after a handshake timeout
    })
    this.#server = server
  }

  /** Starts the server side of the handshake on a raw connection. */
  take(socket: Socket): void {
    const { current } = this.#tls
    if (current !== this.#used) {
      this.#server.setSecureContext(current.options)
      this.#used = current
      this.#cas = undefined
    }
    // A half-close during the handshake is a disconnect.
    socket.allowHalfOpen = false
    // Reading the address caches it, so it is still available after the socket closes.
    void socket.remoteAddress
    this.#server.emit('connection', socket)
  }

  /**
   * A client also disconnects if it exits, or times out while this server is busy. It has not read the certificate then,
   * so its kernel resets the connection, up to a round trip later.
   */
  #reportIfAbandoned(socket: TLSSocket): void {
    if (socket.allowHalfOpen) return // these are later keys
    socket.allowHalfOpen = true
    this.#verifying.add(socket)
    socket.once('end', () => {
      if (!this.#verifying.has(socket)) return
      systemClock.setTimer(REJECTION_TIMEOUT_MS, () =>
        socket.destroy(isReset(socket) ? undefined : new Error(ABANDONED)),
      )
    })
  }

  /**
   * In TLS 1.2, Node's clients complete the handshake before they verify the certificate. A load balancer's health check
   * looks the same, so the reports are limited.
   */
  #reportIfUnused(socket: TLSSocket): void {
    socket.once('end', () => {
      const nowMs = systemClock.monotonicMs()
      if (socket.bytesRead > 0 || socket.writableEnded || isReset(socket) || nowMs < this.#nextUnusedReportMs)
        return
      this.#nextUnusedReportMs = nowMs + UNUSED_REPORT_EVERY_MS
      this.#outcome.rejected(ABANDONED, underlyingSocket(socket))
    })
  }

  async #admit(socket: TLSSocket): Promise<void> {
    const destroy = (): void => void socket.destroy()
    socket.on('error', destroy)
    // Verification may wait for DNS, so it needs its own timeout.
    socket.setTimeout(HANDSHAKE_TIMEOUT_MS, destroy)
    const rejection = await this.#verify(socket)
    socket.setTimeout(0)
    socket.removeListener('timeout', destroy)
    socket.removeListener('error', destroy)
    if (rejection === undefined) {
      if (!socket.destroyed) this.#outcome.accepted(socket)
      return
    }
    const { remoteAddress, remotePort } = socket
    this.#outcome.rejected(rejection.error, { remoteAddress, remotePort, subject: rejection.subject })
    socket.on('error', destroy)
    socket.on('end', destroy)
    socket.setTimeout(REJECTION_TIMEOUT_MS, destroy)
    socket.end(socket.alpnProtocol === 'h2' ? HTTP2_REJECTION : HTTP1_REJECTION)
    socket.resume()
  }

  /** @returns undefined if the client is accepted */
  async #verify(socket: TLSSocket): Promise<{ error: string; subject: string | undefined } | undefined> {
    const { rules } = this.#used
    if (rules === undefined) return undefined
    try {
      this.#cas ??= TrustedCas.of(rules.ca)
      const chain = await verifyClient(socket, rules, this.#cas, this.#revocations?.refresh() ?? new Map())
      setVerifiedNames(
        socket,
        chain.map(({ subject }) => subject.commonName),
      )
      this.#revocations?.track(socket, revocablesOf(chain))
      return undefined
    } catch (error) {
      const subject = error instanceof CertificateError ? error.subject : undefined
      return {
        error: messageOf(error).replace(/^x509:/, 'tls: failed to verify client certificate: $&'),
        subject,
      }
    }
  }
}
