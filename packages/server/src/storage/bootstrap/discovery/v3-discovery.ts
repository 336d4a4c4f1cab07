import { posix } from 'node:path'
import { hexId } from '@etcd-ts/api'
import { type Clock, type Disk, messageOf } from '@etcd-ts/platform'
import { ConfigError } from '../../../common/config/index.ts'
import type { Logger } from '../../../common/log/index.ts'
import { Backoff } from './backoff.ts'
import { clusterOf, DiscoveryError } from './outcome.ts'
import { type Registered, Registry, type RegistryConfig } from './registry.ts'

export interface V3DiscoveryOptions {
  readonly registry: RegistryConfig
  readonly memberId: bigint
  /** The registration of this member: NAME=URL,NAME=URL. */
  readonly self: string
  readonly clock: Clock
  readonly logger: Logger
  readonly disk: Pick<Disk, 'readFile'>
}

const ROOT = '/_etcd/registry'
const POLL_MS = 500

/**
 * Registers this member in another etcd cluster and waits until the new cluster is complete.
 *
 *     /_etcd/registry/TOKEN/_config/size   the number of members in the new cluster
 *     /_etcd/registry/TOKEN/members/ID     a member's NAME=URL,…; the oldest registrations form the cluster
 *
 * Failed requests are retried indefinitely. Where etcd uses a watch, this polls: there are few keys, and a poll
 * cannot miss one.
 *
 * @returns the members in the format of `--initial-cluster`
 * @throws DiscoveryError or ConfigError
 */
export async function joinByV3Token(options: V3DiscoveryOptions): Promise<string> {
  const registry = new Registry(options.registry, options.clock, options.disk)
  try {
    const text = await new V3Discovery(options, registry).join()
    options.logger.info('discovery joined cluster successfully', { cluster: text })
    return text
  } catch (error) {
    options.logger.error('discovery failed to join cluster', { error: messageOf(error) })
    throw error
  } finally {
    registry.close()
  }
}

class V3Discovery {
  readonly #options: V3DiscoveryOptions
  readonly #registry: Registry
  readonly #prefix: string
  readonly #fields: { readonly 'discovery-token': string; readonly 'discovery-endpoints': string }
  readonly #backoff: Backoff
  /** Keys of members that were already logged. */
  readonly #seen = new Set<string>()

  constructor(options: V3DiscoveryOptions, registry: Registry) {
    const { token, endpoints } = options.registry
    this.#options = options
    this.#registry = registry
    this.#prefix = posix.join(ROOT, token)
    this.#fields = { 'discovery-token': token, 'discovery-endpoints': endpoints.join(',') }
    this.#backoff = new Backoff(options.clock, options.logger, this.#fields)
  }

  get #membersPrefix(): string {
    return `${this.#prefix}/members/`
  }

  get #selfKey(): string {
    return this.#membersPrefix + hexId(this.#options.memberId)
  }

  async join(): Promise<string> {
    await this.#check()
    await this.#register()
    const { clock, logger } = this.#options
    let known = -1
    for (;;) {
      const { members, size } = await this.#check()
      if (members.length >= size && members.some(({ key }) => key === this.#selfKey)) {
        logger.info('found all needed peers from discovery service', {
          ...this.#fields,
          clusterSize: size,
          'found-peers': members.length,
        })
        return clusterOf(
          members.slice(0, size).map(({ value }) => value),
          'invalidPeerUrl',
        )
      }
      if (members.length !== known) {
        known = members.length
        logger.info('waiting for peers from discovery service', {
          ...this.#fields,
          clusterSize: size,
          'found-peers': members.length,
        })
      }
      await clock.sleep(POLL_MS)
    }
  }

  /** @throws DiscoveryError if the token has no size, or if the cluster is full */
  #check(): Promise<{ members: readonly Registered[]; size: number }> {
    return this.#retried('cluster status check', async () => {
      const size = await this.#size()
      const listed = await this.#registry.list(this.#membersPrefix)
      const members = listed.filter((member) => this.#isMember(member))
      const position = members.findIndex(({ key }) => key === this.#selfKey)
      if ((position < 0 ? members.length : position) >= size) throw new DiscoveryError('fullCluster')
      return { members, size }
    })
  }

  async #size(): Promise<number> {
    const found = await this.#registry.get(`${this.#prefix}/_config/size`)
    if (found === undefined) throw new DiscoveryError('sizeNotFound')
    const size = /^\+?\d{1,9}$/.test(found.value) ? Number(found.value) : 0
    if (size === 0) throw new DiscoveryError('badSizeKey')
    return size
  }

  async #register(): Promise<void> {
    const { self, logger } = this.#options
    const fields = { ...this.#fields, memberKey: this.#selfKey }
    await this.#retried('register member itself', () => this.#registry.put(this.#selfKey, self))
    logger.info('register member itself successfully', { ...fields, memberInfo: self })
  }

  #isMember({ key, value }: Registered): boolean {
    const isNew = !this.#seen.has(key)
    this.#seen.add(key)
    const fields = { ...this.#fields, memberKey: key, memberInfo: value }
    const { logger } = this.#options
    if (!value.includes('=')) {
      if (isNew) logger.warn('invalid peer info returned from discovery service', fields)
      return false
    }
    if (isNew) logger.info('found peer from discovery service', fields)
    return true
  }

  #retried<T>(step: string, request: () => Promise<T>): Promise<T> {
    return this.#backoff.retried(step, request, (error) => {
      if (error instanceof DiscoveryError || error instanceof ConfigError) throw error
      this.#options.logger.warn('failed to reach the discovery service', {
        ...this.#fields,
        step,
        error: messageOf(error),
      })
    })
  }
}
