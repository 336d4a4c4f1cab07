import { ApiError } from '@etcd-ts/api'
import type { AuthStore, Requester } from '@etcd-ts/auth'
import type { CallContext } from '@etcd-ts/grpc'
import type { ServerConfig } from '../config/index.ts'
import { commonNameOf } from './common-name.ts'
import type { Tokens } from './tokens.ts'

/** The parts of a call that tell who makes it. */
type Credentials = Pick<CallContext, 'metadata' | 'socket'>

export interface RequestersParts {
  readonly authStore: Pick<AuthStore, 'isEnabled' | 'revision'>
  readonly tokens: Tokens
  readonly config: { readonly clientTls: Pick<ServerConfig['clientTls'], 'clientCertAuth'> }
}

/**
 * Tells who makes a call: the user whose token it carries or, with `--client-cert-auth`, the user whose name is the common
 * name of the client's certificate. A call through the JSON gateway has no certificate.
 */
export class Requesters {
  readonly #parts: RequestersParts

  constructor(parts: RequestersParts) {
    this.#parts = parts
  }

  /**
   * Who makes `call`; undefined while authentication is off.
   *
   * @throws ApiError `userEmpty` when the call does not say, `invalidAuthToken`
   */
  of(call: Credentials): Requester | undefined {
    const { authStore, tokens, config } = this.#parts
    if (!authStore.isEnabled) return undefined
    const token = tokenOf(call)
    if (token !== undefined) {
      const requester = tokens.requesterOf(token)
      if (requester === undefined) throw new ApiError('invalidAuthToken')
      return requester
    }
    const user = config.clientTls.clientCertAuth ? commonNameOf(call.socket) : ''
    if (user === '') throw new ApiError('userEmpty')
    return { user, authRevision: authStore.revision }
  }

  /** What has to be waited for before `of` knows the call's token; undefined when it knows. */
  learn(call: Credentials): Promise<void> | undefined {
    const { authStore, tokens } = this.#parts
    if (!authStore.isEnabled) return undefined
    const token = tokenOf(call)
    return token === undefined ? undefined : tokens.learn(token)
  }
}

/** Clients of gRPC send a bare token; HTTP has `Authorization: Bearer TOKEN`, and etcd takes it without the first word. */
export function tokenOf({ metadata }: Credentials): string | undefined {
  const token = metadata.get('token') ?? metadata.get('authorization')
  return token?.startsWith('Bearer ') === true ? token.slice('Bearer '.length) : token
}

/** The address that a call comes from. The JSON gateway puts the one of its client behind those that the client names. */
export function addressOf({
  socket,
  metadata,
}: Pick<CallContext, 'socket' | 'metadata'>): string | undefined {
  return socket === undefined ? metadata.get('x-forwarded-for')?.split(', ').at(-1) : socket.remoteAddress
}
