import { GrpcClient } from '@etcd-ts/grpc'
import type { Clock, Network } from '@etcd-ts/platform'
import type { AutoPorts } from '../auto-start/auto-ports.ts'
import type { ServerConfig } from '../../common/config/index.ts'
import type { TlsSource } from '../../transport/listen/tls-source.ts'
import { peerTlsOf } from '../../transport/listen/tls.ts'
import {
  type DialLimits,
  HANDSHAKE_TIMEOUT_MS,
  type PeerTls,
  dialPeer,
  splitPeerUrl,
} from '../../transport/peer/peer-address.ts'

const DIAL_TIMEOUT_MS = 2000

interface DialerParts extends Pick<DialLimits, 'dialled'> {
  readonly network: Network
  readonly tls: PeerTls | undefined
  readonly source: TlsSource
  readonly clock: Clock
}

/** Implements `AutoPorts.connect`. */
export function grpcDialer(
  config: ServerConfig,
  { tls, source, clock, dialled, network }: DialerParts,
): AutoPorts['connect'] {
  const limits = {
    connectTimeoutMs: DIAL_TIMEOUT_MS,
    handshakeTimeoutMs: HANDSHAKE_TIMEOUT_MS,
    dialled,
    network,
    protocols: ['h2'],
  }
  let clientTls: PeerTls | undefined
  return (url, kind) => {
    const address = splitPeerUrl(url)?.address
    if (address === undefined) throw new Error(`invalid URL: ${url}`)
    const settings = kind === 'peer' ? tls : (clientTls ??= clientTlsOf(config, source))
    return new GrpcClient({
      clock: network.clock,
      authority: address.authority,
      connect: () => dialPeer(address, settings, limits, clock),
    })
  }
}

/** The other members' client URLs are taken to be set up like this member's. */
function clientTlsOf(config: ServerConfig, source: TlsSource): PeerTls | undefined {
  const trustedCaFile = config.clientTls.trustedCaFile || config.peerTls.trustedCaFile
  const peerTls = { ...config.clientTls, trustedCaFile, allowedCommonNames: [], allowedHostnames: [] }
  return peerTlsOf({ ...config, peerTls }, source)
}
