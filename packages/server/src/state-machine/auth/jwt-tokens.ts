import type { KeyObject } from 'node:crypto'
import type { AuthStore, Requester } from '@etcd-ts/auth'
import { Code, GrpcError } from '@etcd-ts/grpc'
import type { Clock } from '@etcd-ts/platform'
import { SignJWT, jwtVerify } from 'jose'
import { type Authentication, Tokens } from './tokens.ts'

export interface JwtTokensParts {
  readonly authStore: Pick<AuthStore, 'revision'>
  readonly clock: Clock
  /** The only accepted signing algorithm, such as RS256. */
  readonly signMethod: string
  /** Undefined if this member can only verify tokens. */
  readonly signingKey: KeyObject | undefined
  readonly verifyingKey: KeyObject
  readonly ttlMs: number
}

/** Size of the cache of verified tokens, which skip the signature check. */
const KNOWN_MAX = 10_000
/** Limit on the total length of cached tokens. A client can encode one valid token in many ways, at any length. */
const KNOWN_CHARS_MAX = 16 * 1024 * 1024
/** Limit on the total length of the names in `#changedAt`. Above it, all existing tokens are invalidated instead. */
const CHANGED_CHARS_MAX = 256 * 1024

interface Verified extends Requester {
  readonly expiryMs: number
}

/**
 * JSON Web Tokens with etcd's claims: `username`, `revision` (the auth revision) and `exp`. Any member with the key
 * can verify them. After any change to users or roles, key requests reject them with `authOldRevision`.
 */
export class JwtTokens extends Tokens {
  readonly #parts: JwtTokensParts
  readonly #known = new Map<string, Verified>()
  /** A stream checks its token for every message, and cannot verify it again if the cache has evicted it. */
  readonly #held = new WeakMap<object, Verified>()
  /** The auth revision of each user's last password change or deletion, and of the last invalidation of all tokens. */
  readonly #changedAt = new Map<string, number>()
  #clearedAt = 0
  #knownChars = 0
  #changedChars = 0

  constructor(parts: JwtTokensParts) {
    super()
    this.#parts = parts
    this.usersReplaced()
  }

  override issue({ user, authRevision }: Authentication): Promise<string> {
    const { clock, signMethod, signingKey, ttlMs } = this.#parts
    if (signingKey === undefined)
      throw new GrpcError(Code.Unknown, 'auth: token signing attempted with verify-only key')
    return new SignJWT({ username: user, revision: authRevision })
      .setProtectedHeader({ alg: signMethod, typ: 'JWT' })
      .setExpirationTime(Math.floor((clock.wallMs() + ttlMs) / 1000))
      .sign(signingKey)
  }

  override requesterOf(token: string, holder?: object): Requester | undefined {
    const known = this.#known.get(token) ?? (holder && this.#held.get(holder))
    if (known === undefined) return undefined
    const { user, authRevision, expiryMs } = known
    const validFrom = Math.max(this.#clearedAt, this.#changedAt.get(user) ?? 0)
    return expiryMs > this.#parts.clock.wallMs() && authRevision >= validFrom ? known : undefined
  }

  override resolve(token: string, holder?: object): Promise<void> | undefined {
    const known = this.#known.get(token)
    if (known === undefined) return this.#verify(token, holder)
    if (holder !== undefined) this.#held.set(holder, known)
    return undefined
  }

  /** Caches the token if it is valid. An invalid token simply stays unknown. */
  async #verify(token: string, holder: object | undefined): Promise<void> {
    const { signMethod, verifyingKey } = this.#parts
    try {
      const options = { algorithms: [signMethod], requiredClaims: ['exp'] }
      const { payload } = await jwtVerify(token, verifyingKey, options)
      const { username, revision, exp = 0 } = payload
      if (typeof username !== 'string' || username === '') return
      if (typeof revision !== 'number' || !Number.isSafeInteger(revision) || revision < 1) return
      const verified = { user: username, authRevision: revision, expiryMs: exp * 1000 }
      this.#remember(token, verified)
      if (holder !== undefined) this.#held.set(holder, verified)
    } catch {
      // Not logged: the error may contain the token.
    }
  }

  #remember(token: string, verified: Verified): void {
    if (this.#known.has(token)) return
    this.#knownChars += token.length
    for (const oldest of this.#known.keys()) {
      if (this.#known.size < KNOWN_MAX && this.#knownChars <= KNOWN_CHARS_MAX) break
      this.#known.delete(oldest)
      this.#knownChars -= oldest.length
    }
    this.#known.set(token, verified)
  }

  override userChanged(user: string): void {
    if (!this.#changedAt.has(user)) this.#changedChars += user.length
    this.#changedAt.set(user, this.#parts.authStore.revision)
    if (this.#changedChars > CHANGED_CHARS_MAX) this.clear()
  }

  /** A snapshot records no password changes, so all older tokens expire. Key requests would reject them anyway. */
  override usersReplaced(): void {
    this.clear()
  }

  override clear(): void {
    this.#clearedAt = this.#parts.authStore.revision
    this.#changedAt.clear()
    this.#changedChars = 0
  }
}
