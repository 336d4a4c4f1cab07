import type { Socket } from 'node:net'
import { type Server, type TLSSocket, createServer } from 'node:tls'
import { messageOf } from '@etcd-ts/platform'
import { CertificateError, TrustedCas } from '@etcd-ts/platform/tls'
import { setVerifiedNames } from '../auth/common-name.ts'
import { BAD_CERTIFICATE_HEADER, peerErrorText } from '../peer/dial-error.ts'
import { verifyClient } from './client-certificate.ts'
import type { ListenerTls } from './tls.ts'

/** Time for a refused client to read the reason. */
const REJECTION_TIMEOUT_MS = 1000
/** Time limit for a TLS handshake. */
const HANDSHAKE_TIMEOUT_MS = 10_000

/**
 * The answer to a client whose certificate is refused. etcd sends a TLS alert, but here the runtime has already finished the
 * handshake.
 */
const HTTP1_REJECTION = `HTTP/1.1 401 Unauthorized\r\n${BAD_CERTIFICATE_HEADER}: bad certificate\r\nContent-Length: 0\r\nConnection: close\r\n\r\n`
/**
 * The same in HTTP/2 (RFC 9113): GOAWAY with INADEQUATE_SECURITY. Clients take a connection for a good one when SETTINGS have
 * come, and would connect again at once, without end; so there are none.
 */
const HTTP2_REJECTION = Buffer.concat([
  Buffer.from('000017070000000000' + '000000000000000c', 'hex'),
  Buffer.from('bad certificate'),
])

/** Certificate and rules for clients, looked up for each new connection. */
export interface CurrentTls {
  readonly current: ListenerTls
}

/** What becomes of the connections that begin with a TLS handshake. */
export interface TlsOutcome<Secure extends Socket = Socket> {
  accepted(socket: Secure): void
  /** Called with Go's text for the reason. */
  rejected(error: string, client: RejectedClient): void
}

/** Where a connection comes from. */
export type Address = Pick<Socket, 'remoteAddress' | 'remotePort'>

export interface RejectedClient extends Address {
  /** Of the certificate that was refused. */
  readonly subject?: string | undefined
}

/** Others who do what `TlsGate` does. */
export interface TlsHelpers {
  /** Makes the gate of an address. */
  gate(tls: CurrentTls, outcome: TlsOutcome): Pick<TlsGate, 'take'>
}

/** Where a client came from whose handshake has failed. When he has left, only the socket below that of TLS still knows. */
function originOf(socket: TLSSocket): Address {
  const { _parent: below } = socket as TLSSocket & { readonly _parent?: Socket | null }
  return below ?? socket
}

/** Does the TLS handshake of connections, and applies the rules for certificates. */
export class TlsGate {
  readonly #server: Server
  readonly #tls: CurrentTls
  readonly #outcome: TlsOutcome<TLSSocket>
  #used: ListenerTls
  /** Those of `#used`, once a client has needed them. */
  #cas: TrustedCas | undefined

  constructor(tls: CurrentTls, outcome: TlsOutcome<TLSSocket>) {
    this.#tls = tls
    this.#outcome = outcome
    this.#used = tls.current
    const server = createServer({ handshakeTimeout: HANDSHAKE_TIMEOUT_MS, ...this.#used.options })
    server.on('secureConnection', (socket) => {
      // A client of HTTP/1.1 may close its side before it has the answer.
      socket.allowHalfOpen = true
      void this.#admit(socket)
    })
    server.on('tlsClientError', (error, socket) => {
      outcome.rejected(peerErrorText(error), originOf(socket))
      socket.destroy() // node:tls leaves it open when the time for the handshake is over
    })
    this.#server = server
  }

  /** Takes a connection on which the client begins with the handshake. */
  take(socket: Socket): void {
    const { current } = this.#tls
    if (current !== this.#used) {
      this.#server.setSecureContext(current.options)
      this.#used = current
      this.#cas = undefined
    }
    // Who closes his side before the end of the handshake has gone.
    socket.allowHalfOpen = false
    // Once it has been asked for, the socket keeps its client's address.
    void socket.remoteAddress
    this.#server.emit('connection', socket)
  }

  async #admit(socket: TLSSocket): Promise<void> {
    const destroy = (): void => void socket.destroy()
    socket.on('error', destroy)
    // Name servers may take their time.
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
      setVerifiedNames(socket, await verifyClient(socket, rules, this.#cas))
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
