/** What `startMember` and `startCluster` have in common: a member in this process, its clients, and its end. */
import { Etcd, GrpcError as ClientGrpcError, TransportClient } from '@etcd-ts/client'
import { GrpcError, type StreamListener, type Transport } from '@etcd-ts/grpc'
import { systemClock } from '@etcd-ts/platform'
import type { ServerConfig } from '../config/index.ts'
import { LocalTransport } from '../rpc/local-transport.ts'
import { type MemberHost, type ServedMember, serveMember } from '../frontend/serve-member.ts'
import type { MemberParts } from '../member/parts.ts'

/** A member that runs in this process. */
export interface EmbeddedMember {
  /** The client addresses as URLs, for clients elsewhere: `new Etcd(member.endpoints)`. */
  readonly endpoints: readonly string[]
  /** The folder with its data. */
  readonly dataDir: string
  /**
   * Aborts when the member ends by itself: its disk has failed, or it was removed from its cluster. `signal.reason` says why.
   * It has closed everything then, or is about to.
   */
  readonly signal: AbortSignal
  /** A new client of this member that needs no socket. It ends with the member, if it is not closed before. */
  client(): Etcd
  /** Hands over leadership, ends clients, and closes all sockets, files and threads; removes a temporary folder. */
  close(): Promise<void>
  [Symbol.asyncDispose](): Promise<void>
}

/** Such a member with an end that its cluster does not notice at once, as in a crash. */
export interface KillableMember extends EmbeddedMember {
  readonly parts: MemberParts
  kill(): Promise<void>
}

/** What is around such a member. */
export interface HostOptions extends Pick<MemberHost, 'logger' | 'network' | 'clock' | 'disk' | 'connected'> {
  /** Called once the member is closed. */
  close(): Promise<void> | void
  readonly signal: AbortSignal | undefined
}

/** Starts a member, and resolves once it answers. */
export async function runMember(config: ServerConfig, host: HostOptions): Promise<KillableMember> {
  const lost = new AbortController()
  const clients = new Map<Etcd, LocalTransport>()
  let served: ServedMember | undefined
  let closing: Promise<void> | undefined
  const closeAll = async (isAbrupt: boolean): Promise<void> => {
    try {
      // There is nobody any more to whom clients could give back their leases.
      if (isAbrupt) for (const transport of clients.values()) transport.close()
      await Promise.all([...clients.keys()].map((client) => client.close()))
      await served?.close(isAbrupt)
    } finally {
      await host.close()
    }
  }
  const close = (isAbrupt = false): Promise<void> => (closing ??= closeAll(isAbrupt))
  const end = (): void => {
    // Whoever calls `close` gets the error.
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
      giveUp: host.signal,
      removed: () => lose(new Error('the member has been removed from its cluster')),
      fatal: lose,
    })
    host.signal?.throwIfAborted()
    lost.signal.throwIfAborted()
    await served.ready
    host.signal?.throwIfAborted()
    lost.signal.throwIfAborted()
  } catch (error) {
    await close(true).catch(() => undefined) // the first error says more
    throw lost.signal.aborted ? lost.signal.reason : error
  } finally {
    host.signal?.removeEventListener('abort', end)
  }
  const { clientUrls: endpoints, member } = served
  const client = (): Etcd => {
    if (closing !== undefined) throw new Error('the member is closed')
    const transport = new LocalTransport(() => member.services, systemClock)
    const onClose = (): void => {
      transport.close()
      clients.delete(etcd)
    }
    // Its own clock, unlike the member's, keeps a program alive that waits for the client.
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
