import type { RequestOptions } from 'node:https'
import { type Socket, isIP } from 'node:net'
import {
  type SecureContext,
  type SecureContextOptions,
  type TLSSocket,
  connect,
  createSecureContext,
} from 'node:tls'
import { messageOf } from '../error-texts.ts'
import { certificatesIn, chainOf, privateKeyIn } from '../tls-files.ts'
import { verifyUsable } from './certificate.ts'
import { type AllowedNames, verifyAllowedName, verifyHandshake, verifyHost } from './handshake.ts'
import { type TlsProtocol, protocolOptions } from './protocol.ts'
import { TrustedCas } from './trusted-cas.ts'

/** Certificates and keys are the contents of their files, in PEM or DER. */
export interface DialerOptions extends TlsProtocol {
  /** The CAs that may sign the server's certificate. Default: those of the system. */
  readonly authorities?: string | Uint8Array | undefined
  /** The client's certificate and its intermediate CAs, with `key`. */
  readonly certificate?: string | Uint8Array | undefined
  readonly key?: string | Uint8Array | undefined
  /** The name that the server's certificate must be valid for. Default: the host that is dialled. */
  readonly serverName?: string | undefined
  /** Names of which it must have one as well. */
  readonly allowedNames?: AllowedNames | undefined
  /** Accepts any certificate. */
  readonly skipVerify?: boolean | undefined
}

/** A host and port, a unix socket, or a connection that leads to `host`. The host of a unix socket is `localhost`. */
export type TlsTarget =
  | { readonly host: string; readonly port: number }
  | { readonly path: string }
  | { readonly host: string; readonly socket: Socket }

/** Opens TLS connections. Every program of this project does so here. */
export class TlsDialer {
  readonly #options: DialerOptions
  readonly #contextOptions: SecureContextOptions
  #context: SecureContext
  /** Those of the system are loaded when a connection needs them. */
  #cas: TrustedCas | undefined

  /** @throws Error that names the option, if a certificate or key cannot be used */
  constructor(options: DialerOptions = {}) {
    const { authorities, certificate, key } = options
    this.#options = options
    this.#cas = authorities ? named('authorities', () => TrustedCas.of(authorities)) : undefined
    if (!certificate !== !key) throw new Error('TLS: certificate and key must be given together')
    this.#contextOptions = {
      ...protocolOptions(options),
      ...(certificate && key && keyPair(Buffer.from(certificate), Buffer.from(key))),
    }
    this.#context = this.#newContext()
  }

  /** OpenSSL needs the CAs as well: `verifyHandshake` sees a chain that was sent out of order only if OpenSSL accepts it. */
  #newContext(): SecureContext {
    // Without `ca`, Node would load its own list.
    return createSecureContext({ ...this.#contextOptions, ca: this.#cas?.forOpenSsl() ?? [] })
  }

  /**
   * Data may be written to the socket at once. None of it leaves unless the server's certificate is accepted; otherwise the socket
   * fails with a `CertificateError`.
   *
   * @param protocols for ALPN
   */
  connect(target: TlsTarget, protocols?: string[]): TLSSocket {
    const { serverName, allowedNames, skipVerify } = this.#options
    const name = serverName || ('host' in target && target.host) || 'localhost'
    if (this.#cas === undefined && skipVerify !== true) {
      this.#cas = TrustedCas.of(undefined)
      this.#context = this.#newContext()
    }
    const socket = connect({
      ...target,
      secureContext: this.#context,
      ...(protocols && { ALPNProtocols: protocols }),
      // A server name is never an IP address, and has no trailing dot (RFC 6066 section 3): Go rejects that.
      ...(isIP(name) === 0 && { servername: name.replace(/\.$/, '') }),
      // Replaced by the verification below.
      rejectUnauthorized: false,
      checkServerIdentity: () => undefined,
    })
    if (skipVerify === true) return socket
    // Node flushes waiting data after this event, so the verification must not wait for anything.
    return socket.once('secureConnect', () => {
      try {
        const [leaf] = verifyHandshake(socket, { cas: this.#cas!, role: 'server' })
        verifyHost(leaf, name)
        if (allowedNames !== undefined) verifyAllowedName(leaf, allowedNames)
      } catch (error) {
        socket.destroy(error as Error)
      }
    })
  }

  /** The options with which a request of `node:https` uses a connection of its own to `target`. It must have no `agent`. */
  requestOptions(target: TlsTarget): RequestOptions {
    return { defaultPort: 443, createConnection: () => this.connect(target) }
  }
}

type ClientOptions = Pick<DialerOptions, 'authorities' | 'certificate' | 'key' | 'serverName' | 'skipVerify'>

const dialers = new WeakMap<
  ClientOptions,
  { readonly values: readonly unknown[]; readonly dialer: TlsDialer }
>()
const DEFAULTS: ClientOptions = {}

/**
 * The same dialer for one object of options, until they change: loading a bundle of CAs takes longer than a handshake.
 *
 * @throws Error if a certificate or key cannot be used
 */
export function dialerOf(options = DEFAULTS): TlsDialer {
  const { authorities, certificate, key, serverName, skipVerify } = options
  const values = [authorities, certificate, key, serverName, skipVerify]
  const known = dialers.get(options)
  if (known?.values.every((value, index) => value === values[index])) return known.dialer
  const dialer = new TlsDialer({ authorities, certificate, key, serverName, skipVerify })
  dialers.set(options, { values, dialer })
  return dialer
}

function keyPair(certificateFile: Buffer, keyFile: Buffer): { cert: string; key: string } {
  const key = named('key', () => privateKeyIn(keyFile))
  return named('certificate', () => {
    const chain = chainOf(key, certificatesIn(certificateFile))
    if (chain === undefined) throw new Error('it does not belong to the key')
    verifyUsable(chain[0]!.raw)
    return { cert: chain.join(''), key: key.export({ type: 'pkcs8', format: 'pem' }).toString() }
  })
}

function named<Result>(option: string, read: () => Result): Result {
  try {
    return read()
  } catch (error) {
    throw new Error(`TLS ${option}: ${messageOf(error)}`, { cause: error })
  }
}
