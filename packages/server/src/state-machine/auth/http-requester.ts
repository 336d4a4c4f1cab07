import type { Socket } from 'node:net'
import { ApiError, textOf } from '@etcd-ts/api'
import type { AuthStore, Passwords, Requester } from '@etcd-ts/auth'
import { MetadataList } from '@etcd-ts/grpc'
import type { RaftLoop } from '../../consensus/raft/raft-loop.ts'
import type { Requesters } from './requesters.ts'

export interface HttpRequesterParts {
  readonly authStore: Pick<AuthStore, 'isEnabled' | 'revision' | 'findUser' | 'checkRoot'>
  readonly passwords: Pick<Passwords, 'check'>
  readonly requesters: Pick<Requesters, 'of' | 'resolveToken' | 'isRequired'>
  readonly loop: Pick<RaftLoop, 'catchUp'>
}

export interface HttpCredentials {
  readonly authorization: string | undefined
  /** Provides the client's address and certificate. */
  readonly socket: Socket
}

/**
 * Authenticates a plain HTTP request as a v3 user: by Basic authentication, or by token or certificate common name as
 * for gRPC. Undefined while authentication is disabled.
 *
 * @throws ApiError `userEmpty`, `invalidAuthToken`, `authFailed`, `tooManyRequests`
 */
export async function httpRequester(
  { authStore, passwords, requesters, loop }: HttpRequesterParts,
  { authorization = '', socket }: HttpCredentials,
): Promise<Requester | undefined> {
  const basic = parseBasic(authorization)
  if (basic === undefined || !authStore.isEnabled) {
    const call = { metadata: MetadataList.from(authorization === '' ? {} : { authorization }), socket }
    await requesters.resolveToken(call)
    return requesters.of(call)
  }
  // Linearize first, so that a lagging member does not accept a password that has been changed.
  await loop.catchUp()
  const user = authStore.findUser(basic.name)
  const hasPassword = user !== undefined && user.options?.noPassword !== true
  const client = { address: socket.remoteAddress ?? '', isWaiting: () => !socket.destroyed }
  const hash = hasPassword ? Buffer.from(user.password).toString() : undefined
  if (!(await passwords.check(basic.password, hash, client)) || basic.password === '')
    throw new ApiError('authFailed')
  return { user: basic.name, authRevision: authStore.revision }
}

/** Parses an `Authorization: Basic ...` header (RFC 7617). Undefined if it is malformed. */
export function parseBasic(header: string): { name: string; password: string } | undefined {
  const [, encoded] =
    /^basic ((?:[A-Za-z0-9+/]{4})*(?:[A-Za-z0-9+/]{2}==|[A-Za-z0-9+/]{3}=)?)$/i.exec(header) ?? []
  if (encoded === undefined) return undefined
  const bytes = Buffer.from(encoded, 'base64')
  const colon = bytes.indexOf(':')
  if (colon < 0) return undefined
  return { name: bytes.toString('utf8', 0, colon), password: textOf(bytes.subarray(colon + 1)) }
}
