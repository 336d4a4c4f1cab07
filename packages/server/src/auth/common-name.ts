import type { Socket } from 'node:net'

/** By connection. Only a listener that has verified the client's certificate makes an entry. */
const chains = new WeakMap<Socket, readonly string[]>()

/** @param commonNames of the client's certificate, of its issuer, and so on up to the trusted CA */
export function setVerifiedNames(socket: Socket, commonNames: readonly string[]): void {
  chains.set(socket, commonNames)
}

/** What `setVerifiedNames` was given; empty for a client without a verified certificate. */
export function verifiedNamesOf(socket: Socket | undefined): readonly string[] {
  return (socket && chains.get(socket)) ?? []
}

/** The common name in the verified certificate of a client; empty without one. */
export function commonNameOf(socket: Socket | undefined): string {
  return verifiedNamesOf(socket)[0] ?? ''
}
