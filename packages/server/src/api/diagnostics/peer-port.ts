import { type EndpointUrl, isSecure, isUnix } from '@etcd-ts/data-dir'
import { type ServerConfig, type TlsConfig, requiresCertificate } from '../../common/config/index.ts'

type Listeners = Pick<ServerConfig, 'listenClientUrls' | 'listenPeerUrls' | 'clientTls' | 'peerTls'>

const LOOPBACK = /^(localhost|127(\.\d+){3}|::1)$/i
const Protection = { none: 0, encrypted: 1, closed: 2 } as const

/** Whether a peer listener, where anybody who gets in can act as a member, is less protected than every client listener. */
export function hasWeakerPeerPort(config: Listeners): boolean {
  const { listenClientUrls, listenPeerUrls, clientTls, peerTls } = config
  const [client, peer] = [weakest(listenClientUrls, clientTls), weakest(listenPeerUrls, peerTls)]
  return (
    peer < client || (client === Protection.closed && !listenPeerUrls.every(isLocal) && admitsMore(config))
  )
}

/** Whether the peer port accepts certificates of the clients' CA that the client port rejects. */
function admitsMore({ clientTls, peerTls }: Listeners): boolean {
  const hasNames = (tls: TlsConfig): boolean =>
    tls.allowedCommonNames.length + tls.allowedHostnames.length > 0
  if (peerTls.trustedCaFile !== clientTls.trustedCaFile || hasNames(peerTls)) return false
  return hasNames(clientTls) || (clientTls.crlFile !== '' && peerTls.crlFile === '')
}

function isLocal(url: EndpointUrl): boolean {
  return isUnix(url) || LOOPBACK.test(url.hostname)
}

function weakest(urls: readonly EndpointUrl[], tls: TlsConfig): number {
  const protectionOf = (url: EndpointUrl): number => {
    if (isLocal(url)) return Protection.closed
    if (!isSecure(url)) return Protection.none
    return requiresCertificate(tls) ? Protection.closed : Protection.encrypted
  }
  return Math.min(...urls.map(protectionOf))
}
