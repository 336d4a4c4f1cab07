import { type Socket, createServer } from 'node:net'
import { type Barrier, type Clock, systemRandom } from '@etcd-ts/platform'
import { connectTo } from '@etcd-ts/platform/dns'
import type { EndpointUrl } from '../common/config/index.ts'
import { bind } from '../transport/listen/bind.ts'
import { KEEPALIVE_MS } from '../transport/listen/listener.ts'
import type { Logger } from '../common/log/index.ts'
import type { ProxyEndpoint } from './endpoints.ts'

/** Without this timeout, the kernel waits two minutes for an unresponsive host. */
const DIAL_TIMEOUT_MS = 30_000

interface Target extends ProxyEndpoint {
  /** Cleared when a dial fails, and set again when a retry succeeds. */
  isActive: boolean
}

export interface GatewayOptions {
  readonly endpoints: readonly ProxyEndpoint[]
  /** Interval between attempts to reactivate unreachable members. */
  readonly retryDelayMs: number
  readonly barrier: Barrier
  readonly clock: Clock
  readonly logger: Logger
}

/** `etcd gateway`: balances TCP connections across members. It never inspects the traffic, so TLS is end to end. */
export class Gateway {
  readonly #targets: readonly Target[]
  readonly #options: GatewayOptions
  #connections = 0

  constructor(options: GatewayOptions) {
    this.#options = options
    this.#targets = options.endpoints.map((endpoint) => ({ ...endpoint, isActive: true }))
  }

  /** Listens until the process exits. @throws Error if the address cannot be bound */
  async listen(url: EndpointUrl): Promise<void> {
    const accept = (client: Socket): void =>
      this.#options.barrier.watch(this.#serve(client), () => client.destroy())
    // A client may half-close before it has read the response.
    await bind(url, () => createServer({ allowHalfOpen: true }, accept))
    this.#options.logger.info('ready to proxy client requests', {
      endpoints: this.#targets.map(({ address }) => address),
    })
    this.#retryLater()
  }

  async #serve(client: Socket): Promise<void> {
    const { barrier } = this.#options
    barrier.guardEvents(client, () => client.destroy())
    client.on('error', () => client.destroy())
    for (;;) {
      const target = this.#pick()
      if (target === undefined) break
      try {
        const member = await dial(target, this.#options.clock)
        barrier.guardEvents(member, () => member.destroy())
        if (client.destroyed) member.destroy()
        else join(client, member)
        return
      } catch (error) {
        // Running out of descriptors is the gateway's problem, so the member stays active.
        if (isOutOfDescriptors(error)) {
          this.#options.logger.warn('rejected connection', { error })
          break
        }
        target.isActive = false
        const { logger, retryDelayMs } = this.#options
        const interval = `${retryDelayMs / 1000}s`
        logger.warn('deactivated endpoint', { address: target.address, interval, error })
      }
    }
    client.destroy()
  }

  /** Picks among the active members with the lowest priority value: by weight, or round-robin without weights. */
  #pick(): Target | undefined {
    const active = this.#targets.filter(({ isActive }) => isActive)
    const best = Math.min(...active.map(({ priority }) => priority))
    const candidates = active.filter(({ priority }) => priority === best)
    const total = candidates.reduce((sum, { weight }) => sum + weight, 0)
    if (total === 0) return candidates[this.#connections++ % candidates.length]
    let left = systemRandom.below(total)
    return candidates.find(({ weight }) => (left -= weight) < 0)
  }

  /** Probes the inactive members every `retryDelayMs`. */
  #retryLater(): void {
    const { clock, retryDelayMs, logger } = this.#options
    clock.setTimer(retryDelayMs, () => {
      for (const target of this.#targets.filter(({ isActive }) => !isActive)) {
        dial(target, clock).then(
          (socket) => {
            socket.destroy()
            target.isActive = true
            logger.info('activated', { address: target.address })
          },
          (error: unknown) =>
            logger.warn('failed to activate endpoint (stay inactive for another interval)', {
              address: target.address,
              error,
            }),
        )
      }
      this.#retryLater()
    })
  }
}

function isOutOfDescriptors(error: unknown): boolean {
  const { code, syscall } = error as NodeJS.ErrnoException
  // With glibc, a lookup that cannot open the hosts file or a socket reports EBUSY.
  return code === 'EMFILE' || code === 'ENFILE' || (code === 'EBUSY' && syscall === 'getaddrinfo')
}

function dial({ address, hostname, port }: ProxyEndpoint, clock: Clock): Promise<Socket> {
  return new Promise((resolve, reject) => {
    const socket = connectTo({ host: hostname, port, allowHalfOpen: true })
    const timer = clock.setTimer(DIAL_TIMEOUT_MS, () =>
      socket.destroy(new Error(`dial tcp ${address}: i/o timeout`)),
    )
    socket.once('error', reject)
    socket.once('close', () => timer.cancel())
    socket.once('connect', () => {
      timer.cancel()
      socket.removeListener('error', reject)
      resolve(socket)
    })
  })
}

/** Pipes both directions until both sides have closed, or one fails. */
function join(client: Socket, member: Socket): void {
  for (const [from, to] of [
    [client, member],
    [member, client],
  ] as const) {
    from.setNoDelay(true)
    from.setKeepAlive(true, KEEPALIVE_MS)
    from.on('error', () => to.destroy())
    from.on('close', () => to.destroySoon())
    from.pipe(to)
  }
}
