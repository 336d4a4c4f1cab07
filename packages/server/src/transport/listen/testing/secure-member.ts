import assert from 'node:assert/strict'
import { type RequestListener, createServer } from 'node:http'
import type { TestContext } from 'node:test'
import { systemDisk } from '@etcd-ts/platform'
import { freeAfter } from '@etcd-ts/testkit'
import {
  type ServerConfig,
  type TlsConfig,
  noTls,
  parseServerArguments,
  parseUrl,
} from '../../../common/config/index.ts'
import { type Logger, silentLogger } from '../../../common/log/index.ts'
import { peerErrorText } from '../../peer/dial-error.ts'
import { systemPeerHttp } from '../../peer/system-peer-http.ts'
import { Listener } from '../listener.ts'
import { peerListenerTls, peerTlsOf } from '../tls.ts'
import { TlsSource } from '../tls-source.ts'

/** A member configuration with the given peer TLS settings. */
export function configWith(peerTls: Partial<TlsConfig>, dataDir = 'unused'): ServerConfig {
  const parsed = parseServerArguments([`--data-dir=${dataDir}`], {}, () => '')
  assert.ok(parsed.kind !== 'exit')
  return { ...parsed.config, peerTls: { ...noTls, ...peerTls } }
}

export function sourceOf(logger: Logger = silentLogger): TlsSource {
  return new TlsSource(systemDisk, logger)
}

/** Starts a peer listener that serves HTTP. */
export async function serve(
  context: TestContext,
  config: ServerConfig,
  handle: RequestListener = (_, response) => void response.end('served'),
  source = sourceOf(),
): Promise<{ url: string; rejected: string[]; listener: Listener }> {
  const listener = await Listener.open(parseUrl('https://127.0.0.1:0'), peerListenerTls(config, source))
  const server = createServer(handle)
  listener.serve((socket) => void server.emit('connection', socket))
  const rejected: string[] = []
  listener.onRejected = (error) => rejected.push(error)
  freeAfter(context, () => {
    listener.close()
    server.closeAllConnections()
  })
  return { url: `https://${listener.address}`, rejected, listener }
}

/** Sends a request as a peer with this configuration. @returns the status and body, or the connection error */
export async function ask(url: string, config: ServerConfig | undefined): Promise<string> {
  const http = systemPeerHttp(config === undefined ? undefined : peerTlsOf(config, sourceOf()))
  try {
    const response = await http.request({ url: `${url}/`, timeoutMs: 5000 })
    return `${response.status} ${response.headers['x-etcd-tls-alert'] ?? response.body.toString()}`
  } catch (error) {
    return peerErrorText(error)
  }
}
