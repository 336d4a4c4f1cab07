import { type EndpointUrl, isSecure, isUnix } from '@etcd-ts/data-dir'
import { type ServerConfig, type TlsConfig, requiresCertificate } from '../../common/config/index.ts'

type Listeners = Pick<ServerConfig, 'listenClientUrls' | 'listenPeerUrls' | 'clientTls' | 'peerTls'>

const LOOPBACK = /^(localhost|127(\.\d+){3}|::1)$/i
const Protection = { none: 0, encrypted: 1, closed: 2 } as const

/** Whether a peer listener, which also serves the client gRPC API, is less protected than every client listener. */
export function hasWeakerPeerPort(config: Listeners): boolean {
  return weakest(config.listenPeerUrls, config.peerTls) < weakest(config.listenClientUrls, config.clientTls)
}

function weakest(urls: readonly EndpointUrl[], tls: TlsConfig): number {
  const protectionOf = (url: EndpointUrl): number => {
    if (isUnix(url) || LOOPBACK.test(url.hostname)) return Protection.closed
    if (!isSecure(url)) return Protection.none
    return requiresCertificate(tls) ? Protection.closed : Protection.encrypted
  }
  return Math.min(...urls.map(protectionOf))
}
