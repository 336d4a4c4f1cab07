import { type Server, type ServerOpts, type Socket, createServer } from 'node:net'
import { type Clock, systemClock } from './clock.ts'
import { connectTo } from './dns/connect.ts'

/** Byte streams without TLS. Simulations inject their own. */
export interface Network {
  /** Times the clients' connections. It is the system's even where a test steps a member's clock, unless the clients are simulated too. */
  readonly clock: Clock
  /** The source address for TCP connections to peers, with TLS too. Default: the kernel's choice. */
  readonly localAddress?: string | undefined
  createServer(options: ServerOpts, accept: (socket: Socket) => void): Server
  /** Looks up the host and dials it. The socket emits the failure of either. */
  connect(target: { readonly host: string; readonly port: number } | { readonly path: string }): Socket
}

export const systemNetwork: Network = { clock: systemClock, createServer, connect: connectTo }
