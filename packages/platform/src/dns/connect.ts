import { type LookupFunction, type NetConnectOpts, type Socket, connect, isIP } from 'node:net'
import { WILL_RETRY, lookupHost } from './lookup-host.ts'

/** Calls `open` with the options that make its socket use `lookupHost`. Closing the socket without an error cancels the look-up. */
export function withLookup<S extends Socket>(open: (options: { lookup?: LookupFunction }) => S): S {
  // They do not resolve names in libuv's pool, and Deno would need more permissions.
  if ('bun' in process.versions || 'deno' in process.versions) return open({})
  let closed: AbortController | undefined
  const lookup: LookupFunction = (name, { all, family, hints = 0 }, done) => {
    closed = new AbortController()
    lookupHost(name, { family: Number(family ?? 0), hints, signal: closed.signal }).then(
      (found) =>
        all
          ? done(
              null,
              found.map((address) => ({ address, family: isIP(address) })),
            )
          : done(null, found[0]!, isIP(found[0]!)),
      (error: unknown) => done(error as Error, []),
    )
  }
  const socket = open({ lookup })
  if (closed !== undefined) socket.once('close', () => closed?.abort(socket.errored ? WILL_RETRY : undefined))
  return socket
}

/** `net.connect` with our resolver. */
export function connectTo(target: NetConnectOpts): Socket {
  return withLookup((options) => connect({ ...target, ...options }))
}
