import type { etcdts } from '@etcd-ts/api'
import type { CallContext } from '@etcd-ts/grpc'
import { type Requesters, addressOf } from '../../state-machine/auth/requesters.ts'

export type Caller = Pick<CallContext, 'socket' | 'metadata'>

const NAME_CHARS_MAX = 128

/** Who made a call. A caller without valid credentials has no user. */
export function identityOf(call: Caller, requesters: Pick<Requesters, 'of'>): etcdts.ClientIdentity {
  let user = ''
  try {
    user = requesters.of(call)?.user.slice(0, NAME_CHARS_MAX) ?? ''
  } catch {
    // The method rejects the call if it needs a user.
  }
  const address = hostOf(addressOf(call))
  if (call.socket !== undefined) return { address, port: call.socket.remotePort ?? 0, user }
  // A slice of `x-forwarded-for` would keep the whole header alive.
  return { address: Buffer.from(address.slice(0, NAME_CHARS_MAX)).toString(), port: 0, user }
}

/** A listener on `::` reports IPv4 clients as `::ffff:A.B.C.D`. */
export function hostOf(address = ''): string {
  return address.startsWith('::ffff:') ? address.slice('::ffff:'.length) : address
}

/** `Put` for `/etcdserverpb.KV/Put`. */
export function methodOf({ path }: Pick<CallContext, 'path'>): string {
  return path.slice(path.lastIndexOf('/') + 1)
}
