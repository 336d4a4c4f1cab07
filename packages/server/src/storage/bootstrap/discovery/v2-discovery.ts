import { posix } from 'node:path'
import { hexId, quote, withoutAddressPasswords } from '@etcd-ts/api'
import { type Clock, messageOf } from '@etcd-ts/platform'
import { ConfigError } from '../../../common/config/index.ts'
import type { Logger } from '../../../common/log/index.ts'
import { Backoff } from './backoff.ts'
import { clusterOf, DiscoveryError } from './outcome.ts'
import {
  V2ResponseError,
  V2Error,
  V2Keys,
  type V2Node,
  V2UnavailableError,
  V2_NODE_EXISTS,
} from './v2-keys.ts'

export interface V2DiscoveryOptions {
  /** URL of the service, with the token as its path. */
  readonly url: string
  readonly httpProxy: string
  readonly memberId: bigint
  /** The registration of this member: NAME=URL,NAME=URL. */
  readonly self: string
  readonly clock: Clock
  readonly logger: Logger
}

/** The directory that holds the cluster size. Every other key under the token is a member. */
const CONFIG = '_config'
/** Delay before polling again if the service does not list this member's registration yet. */
const CATCH_UP_MS = 500

interface Registered {
  /** Oldest first. */
  readonly nodes: readonly V2Node[]
  readonly size: number
  /** The v2 store's index at the time of the read. */
  readonly index: number
}

/**
 * Registers this member with the service and waits until the cluster is complete.
 *
 *     TOKEN/_config/size   the number of members in the new cluster
 *     TOKEN/ID             a member's NAME=URL,…; the oldest registrations form the cluster
 *
 * Requests are retried indefinitely while the service is unreachable.
 *
 * @returns the members in the format of `--initial-cluster`
 * @throws DiscoveryError, V2Error, V2ResponseError or ConfigError
 */
export async function joinByV2Token(search: V2DiscoveryOptions): Promise<string> {
  const discovery = new V2Discovery(search)
  await discovery.check()
  await discovery.register()
  const nodes = await discovery.waitForAll()
  return clusterOf(
    nodes.map((node) => node.value),
    'invalidUrl',
  )
}

class V2Discovery {
  readonly #search: V2DiscoveryOptions
  readonly #keys: V2Keys
  readonly #token: string
  readonly #fields: { readonly 'discovery-url': string }
  readonly #backoff: Backoff
  /** Keys of members that were already logged. */
  readonly #seen = new Set<string>()

  constructor(search: V2DiscoveryOptions) {
    const { clock, logger } = search
    const { endpoint, token } = splitUrl(search.url)
    this.#search = search
    this.#token = token
    this.#keys = new V2Keys(endpoint, proxyOf(search.httpProxy, logger), clock)
    this.#fields = { 'discovery-url': endpoint }
    this.#backoff = new Backoff(clock, logger, { url: endpoint })
  }

  get #selfKey(): string {
    return `${this.#token}/${hexId(this.#search.memberId)}`
  }

  /** Reads the registered members, with retries. @throws DiscoveryError if the cluster is full */
  check(): Promise<Registered> {
    return this.#retried('cluster status check', () => this.#checkOnce())
  }

  /** @throws DiscoveryError if this member is already registered */
  async register(): Promise<void> {
    try {
      await this.#keys.create(this.#selfKey, this.#search.self)
    } catch (error) {
      if (error instanceof V2Error && error.code === V2_NODE_EXISTS) {
        throw new DiscoveryError('duplicateId', { cause: error })
      }
      throw error
    }
  }

  async waitForAll(): Promise<readonly V2Node[]> {
    const { clock, logger } = this.#search
    for (;;) {
      const { nodes, size, index } = await this.check()
      this.#announce(nodes)
      if (!nodes.some((node) => this.#isSelf(node))) {
        await clock.sleep(CATCH_UP_MS)
        continue
      }
      if (nodes.length >= size) {
        logger.info('found all needed peers from discovery server', { ...this.#fields, 'found-peers': size })
        return nodes.slice(0, size)
      }
      logger.info('found peers from discovery server; waiting for more', {
        ...this.#fields,
        'found-peers': nodes.length,
        'needed-peers': size - nodes.length,
      })
      await this.#retried('waiting for other nodes', () => this.#keys.changed(this.#token, index))
    }
  }

  async #checkOnce(): Promise<Registered> {
    const size = await this.#size()
    const { node, index } = await this.#keys.get(this.#token)
    const nodes = node.nodes
      .filter(({ key }) => posix.basename(key) !== CONFIG)
      .sort((a, b) => a.createdIndex - b.createdIndex)
    const place = nodes.findIndex((one) => this.#isSelf(one))
    if ((place < 0 ? nodes.length : place) >= size) throw new DiscoveryError('fullCluster')
    return { nodes, size, index }
  }

  async #size(): Promise<number> {
    let value: string
    try {
      value = (await this.#keys.get(`${this.#token}/${CONFIG}/size`)).node.value.trim()
    } catch (error) {
      if (error instanceof V2ResponseError) throw new DiscoveryError('badEndpoint', { cause: error })
      throw error
    }
    const size = /^\d{1,9}$/.test(value) ? Number(value) : 0
    if (size === 0) throw new DiscoveryError('badSizeKey')
    return size
  }

  #retried<T>(step: string, request: () => Promise<T>): Promise<T> {
    return this.#backoff.retried(step, request, (error) => {
      if (!(error instanceof V2UnavailableError)) throw error
      this.#search.logger.warn('failed to get from discovery server', {
        ...this.#fields,
        path: this.#token,
        error: messageOf(error),
      })
    })
  }

  #announce(nodes: readonly V2Node[]): void {
    for (const node of nodes) {
      if (this.#seen.has(node.key)) continue
      this.#seen.add(node.key)
      const id = posix.basename(node.key)
      if (this.#isSelf(node)) {
        this.#search.logger.info('found self from discovery server', { ...this.#fields, self: id })
      } else {
        this.#search.logger.info('found peer from discovery server', { ...this.#fields, peer: id })
      }
    }
  }

  #isSelf(node: V2Node): boolean {
    return posix.basename(node.key) === posix.basename(this.#selfKey)
  }
}

function splitUrl(text: string): { endpoint: string; token: string } {
  const url = parseHttpUrl(text)
  if (url === undefined)
    throw new ConfigError(`parse ${quote(withoutAddressPasswords(text))}: not a URL of a discovery service`)
  const token = posix.join('/', decodeURI(url.pathname)).replace(/\/$/, '')
  return { endpoint: url.origin, token }
}

/** Accepts `host:port` for `http://host:port`. */
function proxyOf(text: string, logger: Logger): URL | undefined {
  if (text === '') return undefined
  const proxy = parseHttpUrl(text) ?? parseHttpUrl(`http://${text}`)
  if (proxy === undefined)
    throw new ConfigError(`invalid proxy address ${quote(withoutAddressPasswords(text))}`)
  logger.info('running proxy with discovery', { 'proxy-url': proxy.origin })
  return proxy
}

function parseHttpUrl(text: string): URL | undefined {
  const url = URL.canParse(text) ? new URL(text) : undefined
  return url?.protocol === 'http:' || url?.protocol === 'https:' ? url : undefined
}
