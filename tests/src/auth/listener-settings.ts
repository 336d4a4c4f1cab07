// The ways in which a member's client and peer listeners can be protected.
import { type Scope, type ServerOptions, ServerProcess, reservePort } from '@etcd-ts/testkit'
import { type Identity, TestCa } from '../certificates/test-ca.ts'
import { QUICK_PASSWORDS } from './users.ts'

export const CLIENT_SETTINGS = ['plain', 'TLS', 'certificates', 'allowed names', 'a CRL'] as const
export const PEER_SETTINGS = [
  'plain',
  'auto TLS',
  'TLS',
  'the same CA',
  'allowed names',
  'their own CA',
] as const

export interface Settings {
  readonly client: (typeof CLIENT_SETTINGS)[number]
  readonly peer: (typeof PEER_SETTINGS)[number]
}

/** The certificates and flags of a cluster. */
export class Deployment {
  readonly clientCa: TestCa
  readonly peerCa: TestCa
  /** A client that every setting accepts. Its common name is `root`. */
  readonly admin: Identity
  /** A certificate of the clients' CA that is revoked, and whose name is not allowed. */
  readonly excluded: Identity
  readonly #scope: Scope
  readonly #settings: Settings

  constructor(scope: Scope, settings: Settings) {
    this.#scope = scope
    this.#settings = settings
    this.clientCa = new TestCa(scope, 'clients')
    this.peerCa = settings.peer === 'their own CA' ? new TestCa(scope, 'peers') : this.clientCa
    this.admin = this.clientCa.issue('root')
    this.excluded = this.clientCa.issue('excluded')
    this.clientCa.revoke(this.excluded)
  }

  get clientScheme(): string {
    return this.#settings.client === 'plain' ? 'http' : 'https'
  }

  get peerScheme(): string {
    return this.#settings.peer === 'plain' ? 'http' : 'https'
  }

  /**
   * Creates a member without starting it.
   *
   * @param advertisedPort where the others dial it; default: its peer port
   */
  async create(options: ServerOptions, advertisedPort?: number): Promise<ServerProcess> {
    const ports = options.ports ?? {
      client: await reservePort(this.#scope),
      peer: await reservePort(this.#scope),
    }
    const clientUrl = `${this.clientScheme}://127.0.0.1:${ports.client}`
    const advertisePeerUrl = `${this.peerScheme}://127.0.0.1:${advertisedPort ?? ports.peer}`
    return ServerProcess.create(this.#scope, {
      ...options,
      ports,
      cluster: { initialCluster: `${options.name ?? 'm1'}=${advertisePeerUrl}`, advertisePeerUrl },
      flags: [
        QUICK_PASSWORDS,
        `--listen-client-urls=${clientUrl}`,
        `--advertise-client-urls=${clientUrl}`,
        `--listen-peer-urls=${this.peerScheme}://127.0.0.1:${ports.peer}`,
        ...this.#clientFlags(),
        ...this.#peerFlags(),
        ...(options.flags ?? []),
      ],
    })
  }

  #clientFlags(): readonly string[] {
    const { certFile, keyFile, caFile } = this.clientCa.issue('server')
    const tls = [`--cert-file=${certFile}`, `--key-file=${keyFile}`]
    const mutual = [...tls, `--trusted-ca-file=${caFile}`, '--client-cert-auth']
    return {
      plain: [],
      TLS: tls,
      certificates: mutual,
      'allowed names': [...mutual, '--client-cert-allowed-cn=root,server'],
      'a CRL': [...mutual, `--client-crl-file=${this.clientCa.crlFile}`],
    }[this.#settings.client]
  }

  #peerFlags(): readonly string[] {
    const { certFile, keyFile, caFile } = this.peerCa.issue('peer')
    const tls = [`--peer-cert-file=${certFile}`, `--peer-key-file=${keyFile}`]
    const mutual = [...tls, `--peer-trusted-ca-file=${caFile}`, '--peer-client-cert-auth']
    return {
      plain: [],
      'auto TLS': ['--peer-auto-tls'],
      TLS: tls,
      'the same CA': mutual,
      'allowed names': [...mutual, '--peer-cert-allowed-cn=peer'],
      'their own CA': mutual,
    }[this.#settings.peer]
  }
}
