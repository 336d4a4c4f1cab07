import type { Socket } from 'node:net'
import { ApiError } from '@etcd-ts/api'
import type { AuthStore, Passwords, Requester } from '@etcd-ts/auth'
import { MetadataList } from '@etcd-ts/grpc'
import type { RaftLoop } from '../raft/raft-loop.ts'
import type { Requesters } from './requesters.ts'

export interface HttpRequesterParts {
  readonly authStore: Pick<AuthStore, 'isEnabled' | 'revision' | 'findUser' | 'checkRoot'>
  readonly passwords: Pick<Passwords, 'check'>
  readonly requesters: Pick<Requesters, 'of' | 'learn'>
  readonly loop: Pick<RaftLoop, 'catchUp'>
}

/** What tells who makes an HTTP request. */
export interface HttpCredentials {
  /** The value of the header `Authorization`. */
  readonly authorization: string | undefined
  /** The connection: its address, and its certificate. */
  readonly socket: Socket
}

/**
 * The v3 user who makes an HTTP request that is no gRPC call: by name and password (`Basic`), by a token, or by the common name
 * of a certificate, as for gRPC. Undefined while authentication is off.
 *
 * @throws ApiError `userEmpty`, `invalidAuthToken`, `authFailed`, `tooManyRequests`
 */
export async function httpRequester(
  { authStore, passwords, requesters, loop }: HttpRequesterParts,
  { authorization = '', socket }: HttpCredentials,
): Promise<Requester | undefined> {
  const basic = parseBasic(authorization)
  if (basic === undefined) {
    const call = { metadata: MetadataList.from(authorization === '' ? {} : { authorization }), socket }
    await requesters.learn(call)
    return requesters.of(call)
  }
  // An old password must not count at a member that lags behind.
  await loop.catchUp()
  const user = authStore.findUser(basic.name)
  const hasPassword = user !== undefined && user.options?.noPassword !== true
  const client = { address: socket.remoteAddress ?? '', isWaiting: () => !socket.destroyed }
  const hash = hasPassword ? Buffer.from(user.password).toString() : undefined
  if (!(await passwords.check(basic.password, hash, client)) || basic.password === '')
    throw new ApiError('authFailed')
  return { user: basic.name, authRevision: authStore.revision }
}

/** Reads name and password from an `Authorization: Basic ...` header (RFC 7617); undefined when it is invalid. */
export function parseBasic(header: string): { name: string; password: string } | undefined {
  const [, encoded] =
    /^basic ((?:[A-Za-z0-9+/]{4})*(?:[A-Za-z0-9+/]{2}==|[A-Za-z0-9+/]{3}=)?)$/i.exec(header) ?? []
  if (encoded === undefined) return undefined
  const text = Buffer.from(encoded, 'base64').toString('utf8')
  const colon = text.indexOf(':')
  return colon < 0 ? undefined : { name: text.slice(0, colon), password: text.slice(colon + 1) }
}
