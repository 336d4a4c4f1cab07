import type { TlsDialer } from '@etcd-ts/platform/tls'

/** The TLS settings of connections to other members. Plain http and unix URLs need none. */
export interface PeerTls {
  /** Looked up for each new connection, because it follows the files. */
  readonly current: TlsDialer
}
