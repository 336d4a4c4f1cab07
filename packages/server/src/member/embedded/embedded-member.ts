/** The lifecycle of an in-process member and its clients, shared by `startMember` and `startCluster`. */
import { Etcd, GrpcError as ClientGrpcError, TransportClient } from '@etcd-ts/client'
import { Code, GrpcError, type ServiceTable, type StreamListener, type Transport } from '@etcd-ts/grpc'
import { systemClock } from '@etcd-ts/platform'
import type { ServerConfig } from '../../common/config/index.ts'
import { LocalTransport } from '../../api/rpc/local-transport.ts'
import { type MemberHost, type ServedMember, serveMember } from '../lifecycle/serve-member.ts'
import { clientsIn } from '../lifecycle/phase.ts'
import type { Member } from '../member.ts'
import type { MemberParts } from '../parts.ts'

/** A member that runs in this process. */
export interface EmbeddedMember {
  /** The member's client URLs, for example for `new Etcd(member.endpoints)`. */
  readonly endpoints: readonly string[]
  /** The path of the data directory. */
  readonly dataDir: string
  /**
   * Aborts if the member stops on its own, because its disk failed or it was removed from the cluster.
   * `signal.reason` is the error. The member then closes itself.
   */
  readonly signal: AbortSignal
  /**
   * Creates a client that calls the member directly, without a socket. It is closed with the member.
   *
   * @throws Error if the member is closed
   */
  client(): Etcd
  /**
   * Closes the member's clients, transfers leadership, and releases all sockets, files and threads. Removes a
   * temporary data directory.
   */
  close(): Promise<void>
  /** Calls `close`, for `await using`. */
  [Symbol.asyncDispose](): Promise<void>
}

/** Adds `kill`, which stops the member without notifying its cluster, as in a crash. */
export interface KillableMember extends EmbeddedMember {
  /** Undefined during a repair. */
  readonly parts: MemberParts | undefined
  kill(): Promise<void>
}

/** What the embedding code provides to a member. */
export interface HostOptions extends Pick<MemberHost, 'logger' | 'network' | 'clock' | 'disk' | 'connected'> {
  /** Called after the member has closed. */
  close(): Promise<void> | void
  readonly signal: AbortSignal | undefined
}

/** Starts a member and resolves once it serves requests. */
export async function runMember(config: ServerConfig, host: HostOptions): Promise<KillableMember> {
  const lost = new AbortController()
  const clients = new Map<Etcd, LocalTransport>()
  let served: ServedMember | undefined
  let closing: Promise<void> | undefined
  const closeAll = async (isAbrupt: boolean): Promise<void> => {
    try {
      // Close the transports first, so that the clients do not wait to revoke their leases on a member that is gone.
      if (isAbrupt) for (const transport of clients.values()) transport.close()
      await Promise.all([...clients.keys()].map((client) => client.close()))
      served?.supervisor.stop(isAbrupt ? 'suddenly' : 'gracefully')
      await served?.stopped
    } finally {
      await host.close()
    }
  }
  const close = (isAbrupt = false): Promise<void> => (closing ??= closeAll(isAbrupt))
  const end = (): void => {
    // A later `close` call returns the same promise and so reports the error.
    if (served !== undefined) close(true).catch(() => undefined)
  }
  const lose = (reason: unknown): void => {
    lost.abort(reason)
    end()
  }
  host.signal?.addEventListener('abort', end)
  try {
    served = await serveMember(config, {
      logger: host.logger,
      network: host.network,
      clock: host.clock,
      disk: host.disk,
      connected: host.connected,
      removed: () => lose(new Error('the member has been removed from its cluster')),
      fatal: lose,
    })
    const stopped = served.stopped.catch((error: unknown) => closing === undefined && lose(error))
    host.signal?.throwIfAborted()
    await Promise.race([served.ready, stopped])
    host.signal?.throwIfAborted()
    lost.signal.throwIfAborted()
  } catch (error) {
    await close(true).catch(() => undefined) // report the original error
    throw lost.signal.aborted ? lost.signal.reason : error
  } finally {
    host.signal?.removeEventListener('abort', end)
  }
  const { clientUrls: endpoints, supervisor, barrier } = served
  const servingMember = (): Member | undefined => {
    const { phase } = supervisor
    return 'member' in phase && clientsIn[phase.is] === 'served' ? phase.member : undefined
  }
  const services = (): ServiceTable => {
    const member = servingMember()
    if (member?.parts.tasks.isStopped === false) return member.services
    throw new GrpcError(Code.Unavailable, `the member is ${supervisor.phase.is}`, { unprocessed: true })
  }
  const client = (): Etcd => {
    if (closing !== undefined) throw new Error('the member is closed')
    const transport = new LocalTransport(services, { clock: systemClock, barrier })
    const onClose = (): void => {
      transport.close()
      clients.delete(etcd)
    }
    // The client uses its default clock, whose timers, unlike the member's, keep the process alive during a call.
    const etcd = new Etcd(new TransportClient({ transport: withClientErrors(transport), endpoints, onClose }))
    clients.set(etcd, transport)
    return etcd
  }
  return {
    endpoints,
    get parts() {
      return servingMember()?.parts
    },
    dataDir: config.dataDir,
    signal: lost.signal,
    client,
    close: () => close(),
    kill: () => close(true),
    [Symbol.asyncDispose]: () => close(),
  }
}

/**
 * In the published package, this directory uses the client that applications import (scripts/programs.mjs). That bundle has its
 * own `GrpcError` class and would not recognize the server's.
 */
function withClientErrors(transport: Transport): Transport {
  const convert = ({ code, message, unprocessed }: GrpcError): GrpcError =>
    new ClientGrpcError(code, message, { unprocessed })
  const rethrow = (error: unknown): never => {
    throw error instanceof GrpcError ? convert(error) : error
  }
  return {
    unary: (path, request, options) => transport.unary(path, request, options).catch(rethrow),
    stream: (path, listener, options) => {
      const converting: StreamListener = {
        onMessage: (message) => listener.onMessage(message),
        onDrain: () => listener.onDrain(),
        onEnd: (error) => listener.onEnd(error && convert(error)),
      }
      return transport.stream(path, converting, options).catch(rethrow)
    },
  }
}
