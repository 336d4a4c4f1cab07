import type { AuthStore, Requester } from '@etcd-ts/auth'
import { type Clock, type Disk, HintFile, type Random } from '@etcd-ts/platform'
import type { Logger } from '../../common/log/index.ts'
import type { Cluster } from '../../consensus/membership/cluster.ts'
import type { RaftLoop } from '../../consensus/raft/raft-loop.ts'
import { type SavedToken, digestOf, encodeTokens, readTokens } from './token-file.ts'
import { type Authentication, Tokens } from './tokens.ts'

export interface SimpleTokensParts {
  readonly authStore: Pick<AuthStore, 'revision' | 'findUser'>
  readonly cluster: Pick<Cluster, 'rules'>
  readonly loop: Pick<RaftLoop, 'appliedIndex' | 'catchUp'>
  readonly clock: Clock
  readonly random: Random
  readonly disk: Disk
  readonly tokenPath: string
  readonly ttlSeconds: number
  readonly logger: Logger
}

const ALPHABET = 'abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ'
/** 136 bits of entropy. etcd uses 16 letters. */
const PREFIX_LENGTH = 24
const TOKENS_MAX = 100_000
const SAVED_MAX = 10_000
const SWEEP_MS = 1000

interface TokenRecord {
  readonly digest: string
  readonly user: string
  /** The user's password hash when the token was issued. Changing the password invalidates the token. */
  readonly password: Uint8Array
  readonly index: number
  expiryMs: number
  /** Cached until the auth revision changes. */
  requester: Requester
}

/**
 * Stateful tokens of the form `<random prefix>.<index>`, where the index identifies the log entry that replicated the
 * token. Each member expires a token independently, once it has gone unused on that member for the TTL.
 */
export class SimpleTokens extends Tokens {
  readonly #parts: SimpleTokensParts
  readonly #byPrefix = new Map<string, TokenRecord>()
  /** Recently used tokens by their full text, so that a lookup needs no parsing. */
  readonly #byToken = new Map<string, TokenRecord>()
  readonly #file: HintFile
  /** Tokens loaded from disk and not used since, by the digest of their prefix. */
  readonly #saved = new Map<string, TokenRecord>()
  #sweptMs = 0
  #isDirty = false

  constructor(parts: SimpleTokensParts) {
    super()
    this.#parts = parts
    const { authStore, clock, disk, tokenPath, logger } = parts
    const onError = (error: unknown): void =>
      logger.warn('failed to save auth tokens', { path: tokenPath, error })
    // The WAL would wait behind these periodic syncs, and a client whose token is lost authenticates again.
    this.#file = new HintFile(disk, tokenPath, onError, { isSynced: false })
    const wallToMonotonicMs = clock.monotonicMs() - clock.wallMs()
    for (const { digest, user, password: passwordDigest, index, expiryMs } of readTokens(disk, tokenPath)) {
      const password = authStore.findUser(user)?.password
      if (password === undefined || digestOf(password) !== passwordDigest) continue
      const requester = { user, authRevision: authStore.revision }
      const record = { digest, user, password, index, expiryMs: expiryMs + wallToMonotonicMs, requester }
      this.#saved.set(digest, record)
    }
  }

  override newPrefix(): string {
    const letter = (): string => ALPHABET.charAt(this.#parts.random.below(ALPHABET.length))
    return Array.from({ length: PREFIX_LENGTH }, letter).join('')
  }

  override authenticated({ user, prefix, index }: Authentication): void {
    const { authStore, clock, ttlSeconds } = this.#parts
    const password = authStore.findUser(user)?.password
    if (password === undefined) return
    const nowMs = clock.monotonicMs()
    this.#sweep(nowMs)
    const expiryMs = nowMs + ttlSeconds * 1000
    const requester = { user, authRevision: authStore.revision }
    this.#byPrefix.set(prefix, { digest: digestOf(prefix), user, password, index, expiryMs, requester })
    this.#isDirty = true
  }

  override issue({ prefix, index }: Authentication): string {
    return `${prefix}.${this.#parts.cluster.rules.issuesTokensAtPreviousIndex ? index - 1 : index}`
  }

  override requesterOf(token: string): Requester | undefined {
    const { authStore, clock, ttlSeconds } = this.#parts
    const record = this.#byToken.get(token) ?? this.#find(token)
    const nowMs = clock.monotonicMs()
    if (record === undefined || record.expiryMs <= nowMs) return undefined
    const { revision } = authStore
    if (record.requester.authRevision !== revision) {
      const password = authStore.findUser(record.user)?.password
      if (password === undefined || Buffer.compare(password, record.password) !== 0) return undefined
      record.requester = { user: record.user, authRevision: revision }
    }
    record.expiryMs = nowMs + ttlSeconds * 1000
    this.#isDirty = true
    return record.requester
  }

  #find(token: string): TokenRecord | undefined {
    const dot = token.indexOf('.')
    const prefix = token.slice(0, dot)
    const record = this.#byPrefix.get(prefix) ?? this.#findSaved(prefix)
    // Compare as strings: each alternative spelling of the number would add an entry to `#byToken`.
    const index = token.slice(dot + 1)
    if (record === undefined || (index !== `${record.index}` && index !== `${record.index - 1}`))
      return undefined
    this.#byToken.set(token, record)
    return record
  }

  #findSaved(prefix: string): TokenRecord | undefined {
    if (this.#saved.size === 0) return undefined
    const digest = digestOf(prefix)
    const record = this.#saved.get(digest)
    if (record === undefined) return undefined
    this.#saved.delete(digest)
    this.#byPrefix.set(prefix, record)
    return record
  }

  /** The token may have been issued by a member that has applied more of the log than this one. */
  override resolve(token: string): Promise<void> | undefined {
    if (this.#byToken.has(token) || this.#find(token) !== undefined) return undefined
    const { loop } = this.#parts
    const [, index] = /^[a-zA-Z]+\.(\d{1,16})$/.exec(token) ?? []
    return Number(index) >= loop.appliedIndex ? loop.catchUp() : undefined
  }

  override clear(): void {
    for (const tokens of [this.#byPrefix, this.#byToken, this.#saved]) tokens.clear()
    this.#isDirty = true
  }

  override save(): Promise<void> {
    if (!this.#isDirty) return this.#file.saved
    this.#isDirty = false
    const { clock } = this.#parts
    const nowMs = clock.monotonicMs()
    const monotonicToWallMs = clock.wallMs() - nowMs
    const newest = [...this.#saved.values(), ...this.#byPrefix.values()]
      .filter(({ expiryMs }) => expiryMs > nowMs)
      .slice(-SAVED_MAX)
    const saved = newest.map(({ digest, user, password, index, expiryMs }): SavedToken => ({
      digest,
      user,
      password: digestOf(password),
      index,
      expiryMs: Math.round(expiryMs + monotonicToWallMs),
    }))
    this.#file.save(encodeTokens(saved))
    return this.#file.saved
  }

  #sweep(nowMs: number): void {
    if (nowMs - this.#sweptMs >= SWEEP_MS) {
      this.#sweptMs = nowMs
      for (const tokens of [this.#byPrefix, this.#byToken, this.#saved])
        for (const [name, { expiryMs }] of tokens) if (expiryMs <= nowMs) tokens.delete(name)
    }
    if (this.#byPrefix.size < TOKENS_MAX) return
    const [oldest = ''] = this.#byPrefix.keys()
    this.#byPrefix.delete(oldest)
    this.#byToken.clear()
  }
}
