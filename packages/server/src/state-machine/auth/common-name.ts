import type { Socket } from 'node:net'

/** Certificate chains by connection. Only a listener that has verified the client certificate adds one. */
const chains = new WeakMap<Socket, readonly string[]>()

/** @param commonNames the common names of the chain, from the client certificate to the trusted CA */
export function setVerifiedNames(socket: Socket, commonNames: readonly string[]): void {
  chains.set(socket, commonNames)
}

/** The names passed to `setVerifiedNames`. Empty if the client has no verified certificate. */
export function verifiedNamesOf(socket: Socket | undefined): readonly string[] {
  return (socket && chains.get(socket)) ?? []
}

/** The common name of the verified client certificate, or the empty string. */
export function commonNameOf(socket: Socket | undefined): string {
  return verifiedNamesOf(socket)[0] ?? ''
}
