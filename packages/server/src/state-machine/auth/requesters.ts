import { ApiError } from '@etcd-ts/api'
import type { AuthStore, Requester } from '@etcd-ts/auth'
import type { CallContext } from '@etcd-ts/grpc'
import type { ServerConfig } from '../../common/config/index.ts'
import { commonNameOf } from './common-name.ts'
import type { Tokens } from './tokens.ts'

type Credentials = Pick<CallContext, 'metadata' | 'socket'>

export interface RequestersParts {
  readonly authStore: Pick<AuthStore, 'isEnabled' | 'revision'>
  readonly tokens: Tokens
  readonly config: {
    readonly clientTls: Pick<ServerConfig['clientTls'], 'clientCertAuth'>
    readonly requireAuth?: boolean
  }
}

/**
 * Authenticates calls: by token or, with `--client-cert-auth`, by the common name of the client certificate. Calls
 * through the JSON gateway have no certificate.
 */
export class Requesters {
  readonly #parts: RequestersParts

  constructor(parts: RequestersParts) {
    this.#parts = parts
  }

  /** Whether clients need credentials. With `--require-auth`, none are valid while authentication is disabled. */
  get isRequired(): boolean {
    return this.#parts.authStore.isEnabled || this.#parts.config.requireAuth === true
  }

  /**
   * The authenticated user of `call`, or undefined while authentication is disabled.
   *
   * @throws ApiError `userEmpty` if the call has no credentials, `invalidAuthToken`
   */
  of(call: Credentials): Requester | undefined {
    const { authStore, tokens, config } = this.#parts
    if (!authStore.isEnabled) {
      if (this.isRequired) throw new ApiError('userEmpty')
      return undefined
    }
    const token = tokenOf(call)
    if (token !== undefined) {
      const requester = tokens.requesterOf(token, call.metadata)
      if (requester === undefined) throw new ApiError('invalidAuthToken')
      return requester
    }
    const user = config.clientTls.clientCertAuth ? commonNameOf(call.socket) : ''
    if (user === '') throw new ApiError('userEmpty')
    return { user, authRevision: authStore.revision }
  }

  /** Returns a promise to await before `of` if the token cannot be resolved synchronously. */
  resolveToken(call: Credentials): Promise<void> | undefined {
    const { authStore, tokens } = this.#parts
    if (!authStore.isEnabled) return undefined
    const token = tokenOf(call)
    return token === undefined ? undefined : tokens.resolve(token, call.metadata)
  }
}

/** gRPC clients send a bare token, and HTTP clients `Bearer TOKEN`. As in etcd, the prefix is optional. */
export function tokenOf({ metadata }: Pick<CallContext, 'metadata'>): string | undefined {
  const token = metadata.get('token') ?? metadata.get('authorization')
  return token?.startsWith('Bearer ') === true ? token.slice('Bearer '.length) : token
}

/** The client's address. The JSON gateway appends it to `x-forwarded-for`; only that last element can be trusted. */
export function addressOf({
  socket,
  metadata,
}: Pick<CallContext, 'socket' | 'metadata'>): string | undefined {
  return socket === undefined ? metadata.get('x-forwarded-for')?.split(', ').at(-1) : socket.remoteAddress
}
