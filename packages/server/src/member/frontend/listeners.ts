import type { Network } from '@etcd-ts/platform'
import { during } from '../../storage/bootstrap/start-failure.ts'
import {
  type EndpointUrl,
  type ServerConfig,
  clientsUseTls,
  formatInitialCluster,
  isSecure,
  parseInitialCluster,
} from '../../common/config/index.ts'
import { ConnectionLimit } from '../../transport/listen/connection-limit.ts'
import { Listener, type ListenerOptions } from '../../transport/listen/listener.ts'
import type { TlsSource } from '../../transport/listen/tls-source.ts'
import { clientListenerTls, peerListenerTls } from '../../transport/listen/tls.ts'

/** The listeners of a member. They are bound before its first phase. */
export interface Listeners {
  readonly client: readonly Listener[]
  readonly clientHttp: readonly Listener[]
  readonly peer: readonly Listener[]
  readonly metrics: readonly Listener[]
}

/**
 * Binds every listen URL in the configuration. If one fails, those already bound are closed.
 *
 * @throws Error with etcd's message if an address cannot be bound
 */
export async function openListeners(
  config: ServerConfig,
  source: TlsSource,
  network: Network,
): Promise<Listeners> {
  const opened: Listener[] = []
  const clientTls = clientsUseTls(config) ? during('tls', () => clientListenerTls(config, source)) : undefined
  const peerTls = during('tls', () => peerListenerTls(config, source))
  const { listenPeerUrls, listenClientUrls, listenClientHttpUrls, listenMetricsUrls, reusePort } = config
  const others = [...listenPeerUrls, ...listenClientUrls, ...listenClientHttpUrls, ...listenMetricsUrls]
  const openAll = async (
    urls: readonly EndpointUrl[],
    tls: typeof clientTls,
    options?: ListenerOptions,
  ): Promise<Listener[]> => {
    const listeners: Listener[] = []
    for (const url of urls) {
      // An address may be listed as both http and https. One listener then serves both, by sniffing each connection.
      const twin = urls.find((other) => other.host === url.host && isSecure(other) !== isSecure(url))
      if (twin !== undefined && isSecure(url)) continue
      const listener = await Listener.open(url, tls, {
        ...options,
        network,
        others,
        reusePort,
        alsoTls: twin !== undefined,
      })
      opened.push(listener)
      listeners.push(listener)
    }
    return listeners
  }
  const limit = new ConnectionLimit()
  try {
    return {
      peer: await openAll(config.listenPeerUrls, peerTls),
      client: await openAll(config.listenClientUrls, clientTls, { limit }),
      clientHttp: await openAll(config.listenClientHttpUrls, clientTls, { limit }),
      metrics: await openAll(config.listenMetricsUrls, clientTls),
    }
  } catch (error) {
    for (const listener of opened) listener.close()
    throw error
  }
}

export function eachListener(listeners: Listeners): [kind: keyof Listeners, Listener][] {
  const kinds = Object.keys(listeners) as (keyof Listeners)[]
  return kinds.flatMap((kind) =>
    listeners[kind].map((listener): [keyof Listeners, Listener] => [kind, listener]),
  )
}

export function closeListeners(listeners: Listeners): void {
  for (const [, listener] of eachListener(listeners)) listener.close()
}

/** Replaces port 0 in the advertised URLs and the initial cluster with the ports that the OS assigned. */
export function withBoundPorts(config: ServerConfig, { client, peer }: Listeners): ServerConfig {
  if (![...client, ...peer].some(({ url, boundUrl }) => url !== boundUrl)) return config
  const cluster = [...parseInitialCluster(config.initialCluster)]
  return {
    ...config,
    advertiseClientUrls: boundUrls(config.advertiseClientUrls, client),
    advertisePeerUrls: boundUrls(config.advertisePeerUrls, peer),
    initialCluster: formatInitialCluster(
      new Map(cluster.map(([name, urls]) => [name, name === config.name ? boundUrls(urls, peer) : urls])),
    ),
  }
}

function boundUrls(urls: readonly EndpointUrl[], listeners: readonly Listener[]): readonly EndpointUrl[] {
  return urls.map((url) => listeners.find((listener) => listener.url.text === url.text)?.boundUrl ?? url)
}
