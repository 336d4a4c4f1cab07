import type { Socket } from 'node:net'
import type { PeerCertificate, TLSSocket } from 'node:tls'
import { isTls } from '@etcd-ts/grpc'

/** By connection. Reading a certificate takes longer than most calls, and a connection that has closed has none. */
const names = new WeakMap<TLSSocket, string>()

/** The common name in the certificate of a client, which an authority that this member trusts has signed; empty without one. */
export function commonNameOf(socket: Socket | undefined): string {
  if (socket === undefined || !isTls(socket) || !socket.authorized) return ''
  let name = names.get(socket)
  if (name === undefined) {
    const certificate: Partial<PeerCertificate> | null = socket.getPeerCertificate()
    const commonName = certificate?.subject?.CN
    name = typeof commonName === 'string' ? commonName : ''
    names.set(socket, name)
  }
  return name
}
