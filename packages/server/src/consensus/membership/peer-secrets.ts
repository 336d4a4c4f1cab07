/** Decides whether a password or token may cross a peer connection: only if a client connection would not protect it better. */
import { type ServerConfig, type TlsConfig, isSecure } from '../../common/config/index.ts'

export type SecretsConfig = Pick<ServerConfig, 'listenClientUrls' | 'clientTls' | 'peerTls'>

export function isTlsUrl(url: string): boolean {
  return /^(?:https|unixs):/.test(url)
}

/**
 * @param hasTls whether the peer connection uses TLS
 * @param clientUrls those that the other member advertises. They count in addition to this member's own.
 */
export function peerProtectsSecrets(
  { listenClientUrls, clientTls, peerTls }: SecretsConfig,
  hasTls: boolean,
  clientUrls: readonly string[] = [],
): boolean {
  if (!listenClientUrls.some(isSecure) && !clientUrls.some(isTlsUrl)) return true
  return hasTls && (!isSelfSigned(peerTls) || isSelfSigned(clientTls))
}

/** Auto TLS does not authenticate the recipient. It is ignored if any file is given. */
function isSelfSigned({ auto, certFile, trustedCaFile }: TlsConfig): boolean {
  return auto && certFile === '' && trustedCaFile === ''
}
