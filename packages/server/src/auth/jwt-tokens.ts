import type { KeyObject } from 'node:crypto'
import type { AuthStore, Requester } from '@etcd-ts/auth'
import type { Clock } from '@etcd-ts/platform'
import { SignJWT, jwtVerify } from 'jose'
import { type Authentication, Tokens } from './tokens.ts'

export interface JwtTokensParts {
  readonly authStore: Pick<AuthStore, 'revision'>
  readonly clock: Clock
  /** The one algorithm that tokens may be signed with, such as RS256. */
  readonly signMethod: string
  /** Undefined where tokens can only be checked. */
  readonly signingKey: KeyObject | undefined
  readonly verifyingKey: KeyObject
  readonly ttlMs: number
}

/** How many tokens are known to be good, so that their signatures need not be checked again. */
const KNOWN_MAX = 10_000
/** Their total length. A client can spell a good token in many ways, and at any length. */
const KNOWN_CHARS_MAX = 16 * 1024 * 1024
/** The total length of the names of changed users. Beyond it, all older tokens become invalid instead. */
const CHANGED_CHARS_MAX = 256 * 1024

interface Verified extends Requester {
  readonly expiryMs: number
}

/**
 * JSON Web Tokens with the claims of etcd: `username`, `revision` (of users and roles) and `exp`. Any member that has the key
 * can check them, and any change of a right makes them too old for keys.
 */
export class JwtTokens extends Tokens {
  readonly #parts: JwtTokensParts
  readonly #known = new Map<string, Verified>()
  /** The revisions at which users got another password, and at which all older tokens became invalid. */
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
    if (signingKey === undefined) throw new Error('auth: token signing attempted with verify-only key')
    return new SignJWT({ username: user, revision: authRevision })
      .setProtectedHeader({ alg: signMethod, typ: 'JWT' })
      .setExpirationTime(Math.floor((clock.wallMs() + ttlMs) / 1000))
      .sign(signingKey)
  }

  override requesterOf(token: string): Requester | undefined {
    const known = this.#known.get(token)
    if (known === undefined) return undefined
    const { user, authRevision, expiryMs } = known
    const validFrom = Math.max(this.#clearedAt, this.#changedAt.get(user) ?? 0)
    return expiryMs > this.#parts.clock.wallMs() && authRevision >= validFrom ? known : undefined
  }

  override learn(token: string): Promise<void> | undefined {
    return this.#known.has(token) ? undefined : this.#verify(token)
  }

  /** Remembers a good token. All others stay unknown, whatever is wrong with them. */
  async #verify(token: string): Promise<void> {
    const { signMethod, verifyingKey } = this.#parts
    try {
      const options = { algorithms: [signMethod], requiredClaims: ['exp'] }
      const { payload } = await jwtVerify(token, verifyingKey, options)
      const { username, revision, exp = 0 } = payload
      if (typeof username !== 'string' || username === '') return
      if (typeof revision !== 'number' || !Number.isSafeInteger(revision) || revision < 1) return
      this.#remember(token, { user: username, authRevision: revision, expiryMs: exp * 1000 })
    } catch {
      // Its text, which the error may repeat, belongs in no log.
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

  /** Nobody remembers whose password was changed last. Tokens that are older than the last change open no key anyway. */
  override usersReplaced(): void {
    this.clear()
  }

  override clear(): void {
    this.#clearedAt = this.#parts.authStore.revision
    this.#changedAt.clear()
    this.#changedChars = 0
  }
}
