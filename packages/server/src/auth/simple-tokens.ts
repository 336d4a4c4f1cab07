import type { AuthStore, Requester } from '@etcd-ts/auth'
import type { Clock, Disk, Random } from '@etcd-ts/platform'
import type { Logger } from '../log/index.ts'
import type { Cluster } from '../membership/cluster.ts'
import { isBefore35 } from '../membership/version.ts'
import type { RaftLoop } from '../raft/raft-loop.ts'
import { type SavedToken, digestOf, readTokens, writeTokens } from './token-file.ts'
import { type Authentication, Tokens } from './tokens.ts'

export interface SimpleTokensParts {
  readonly authStore: Pick<AuthStore, 'revision' | 'findUser'>
  readonly cluster: Pick<Cluster, 'version'>
  readonly loop: Pick<RaftLoop, 'appliedIndex' | 'catchUp'>
  readonly clock: Clock
  readonly random: Random
  readonly disk: Pick<Disk, 'exists' | 'readFile' | 'writeFile' | 'rename'>
  /** Where the tokens outlive a restart. */
  readonly tokenPath: string
  readonly ttlSeconds: number
  readonly logger: Logger
}

const ALPHABET = 'abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ'
/** 136 bits; etcd has 16 letters. */
const PREFIX_LENGTH = 24
const TOKENS_MAX = 100_000
/** Of these, the newest are written down. */
const SAVED_MAX = 10_000
/** How often expired tokens are looked for, at most. */
const SWEEP_MS = 1000

interface TokenRecord {
  readonly digest: string
  readonly user: string
  /** The user's hash at the time: a token ends with its user's password. */
  readonly password: Uint8Array
  readonly index: number
  expiryMs: number
  /** What the token stood for when it was last looked at. */
  requester: Requester
}

/**
 * Tokens that members remember: random letters, a dot, and the index of the log entry by which all members have learnt them.
 * Each member lets a token expire when nobody has shown it there for a while.
 */
export class SimpleTokens extends Tokens {
  readonly #parts: SimpleTokensParts
  /** By their letters. */
  readonly #byPrefix = new Map<string, TokenRecord>()
  /** The same by the whole tokens that clients have shown lately, which takes no time to look up. */
  readonly #byToken = new Map<string, TokenRecord>()
  /** Those of the last run that nobody has shown since, by the digests of their letters. */
  readonly #saved = new Map<string, TokenRecord>()
  #sweptMs = 0
  #isDirty = false

  constructor(parts: SimpleTokensParts) {
    super()
    this.#parts = parts
    const { authStore, clock, disk, tokenPath } = parts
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

  /** Members of 3.4 count the entry itself, later ones the entry before it, so that they refuse each other's tokens. */
  override issue({ prefix, index }: Authentication): string {
    return `${prefix}.${isBefore35(this.#parts.cluster.version) ? index : index - 1}`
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
    // Compared as text: each other spelling of the number would be one more entry in `#shown`.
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

  /** Another member may have applied more of the log, and the token may be from there. */
  override learn(token: string): Promise<void> | undefined {
    if (this.#byToken.has(token) || this.#find(token) !== undefined) return undefined
    const { loop } = this.#parts
    const [, index] = /^[a-zA-Z]+\.(\d{1,16})$/.exec(token) ?? []
    return Number(index) >= loop.appliedIndex ? loop.catchUp() : undefined
  }

  override clear(): void {
    for (const tokens of [this.#byPrefix, this.#byToken, this.#saved]) tokens.clear()
    this.#isDirty = true
  }

  override save(): void {
    if (!this.#isDirty) return
    this.#isDirty = false
    const { clock, disk, tokenPath, logger } = this.#parts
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
    try {
      writeTokens(disk, tokenPath, saved)
    } catch (error) {
      logger.warn('failed to write down who is signed in', { path: tokenPath, error })
    }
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
