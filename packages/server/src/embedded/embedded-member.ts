/** The lifecycle of an in-process member and its clients, shared by `startMember` and `startCluster`. */
import { Etcd, GrpcError as ClientGrpcError, TransportClient } from '@etcd-ts/client'
import { GrpcError, type StreamListener, type Transport } from '@etcd-ts/grpc'
import { systemClock } from '@etcd-ts/platform'
import type { ServerConfig } from '../config/index.ts'
import { LocalTransport } from '../rpc/local-transport.ts'
import { type MemberHost, type ServedMember, serveMember } from '../frontend/serve-member.ts'
import type { MemberParts } from '../member/parts.ts'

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
  readonly parts: MemberParts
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
      await served?.close(isAbrupt)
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
      lockSignal: host.signal,
      removed: () => lose(new Error('the member has been removed from its cluster')),
      fatal: lose,
    })
    host.signal?.throwIfAborted()
    lost.signal.throwIfAborted()
    await served.ready
    host.signal?.throwIfAborted()
    lost.signal.throwIfAborted()
  } catch (error) {
    await close(true).catch(() => undefined) // report the original error
    throw lost.signal.aborted ? lost.signal.reason : error
  } finally {
    host.signal?.removeEventListener('abort', end)
  }
  const { clientUrls: endpoints, member } = served
  const client = (): Etcd => {
    if (closing !== undefined) throw new Error('the member is closed')
    const transport = new LocalTransport(() => member.services, {
      clock: systemClock,
      barrier: member.parts.barrier,
    })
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
    parts: member.parts,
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
  const convert = ({ code, message }: GrpcError): GrpcError => new ClientGrpcError(code, message)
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
