import type { AuthStore, Requester } from '@etcd-ts/auth'
import type { Clock, Disk, Random } from '@etcd-ts/platform'
import type { Logger } from '../log/index.ts'
import type { Cluster } from '../membership/cluster.ts'
import { isBefore35 } from '../membership/version.ts'
import type { RaftLoop } from '../raft/raft-loop.ts'
import { type SavedToken, digestOf, readTokens, writeTokens } from './token-file.ts'
import { type SignIn, Tokens } from './tokens.ts'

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
const LETTERS = 24
const TOKENS_MAX = 100_000
/** Of these, the newest are written down. */
const SAVED_MAX = 10_000
/** How often expired tokens are looked for, at most. */
const SWEEP_MS = 1000

interface Held {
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
  readonly #held = new Map<string, Held>()
  /** The same by the whole tokens that clients have shown lately, which takes no time to look up. */
  readonly #shown = new Map<string, Held>()
  /** Those of the last run that nobody has shown since, by the digests of their letters. */
  readonly #saved = new Map<string, Held>()
  #sweptMs = 0
  #hasNews = false

  constructor(parts: SimpleTokensParts) {
    super()
    this.#parts = parts
    const { authStore, clock, disk, tokenPath } = parts
    const wallToMonotonicMs = clock.monotonicMs() - clock.wallMs()
    for (const { digest, user, password: passwordDigest, index, expiryMs } of readTokens(disk, tokenPath)) {
      const password = authStore.findUser(user)?.password
      if (password === undefined || digestOf(password) !== passwordDigest) continue
      const requester = { user, authRevision: authStore.revision }
      const held = { digest, user, password, index, expiryMs: expiryMs + wallToMonotonicMs, requester }
      this.#saved.set(digest, held)
    }
  }

  override newLetters(): string {
    const letter = (): string => ALPHABET.charAt(this.#parts.random.below(ALPHABET.length))
    return Array.from({ length: LETTERS }, letter).join('')
  }

  override signedIn({ user, letters, index }: SignIn): void {
    const { authStore, clock, ttlSeconds } = this.#parts
    const password = authStore.findUser(user)?.password
    if (password === undefined) return
    const nowMs = clock.monotonicMs()
    this.#sweep(nowMs)
    const expiryMs = nowMs + ttlSeconds * 1000
    const requester = { user, authRevision: authStore.revision }
    this.#held.set(letters, { digest: digestOf(letters), user, password, index, expiryMs, requester })
    this.#hasNews = true
  }

  /** Members of 3.4 count the entry itself, later ones the entry before it, so that they refuse each other's tokens. */
  override issue({ letters, index }: SignIn): string {
    return `${letters}.${isBefore35(this.#parts.cluster.version) ? index : index - 1}`
  }

  override holderOf(token: string): Requester | undefined {
    const { authStore, clock, ttlSeconds } = this.#parts
    const held = this.#shown.get(token) ?? this.#find(token)
    const nowMs = clock.monotonicMs()
    if (held === undefined || held.expiryMs <= nowMs) return undefined
    const { revision } = authStore
    if (held.requester.authRevision !== revision) {
      const password = authStore.findUser(held.user)?.password
      if (password === undefined || Buffer.compare(password, held.password) !== 0) return undefined
      held.requester = { user: held.user, authRevision: revision }
    }
    held.expiryMs = nowMs + ttlSeconds * 1000
    this.#hasNews = true
    return held.requester
  }

  #find(token: string): Held | undefined {
    const dot = token.indexOf('.')
    const letters = token.slice(0, dot)
    const held = this.#held.get(letters) ?? this.#findSaved(letters)
    // Compared as text: each other spelling of the number would be one more entry in `#shown`.
    const index = token.slice(dot + 1)
    if (held === undefined || (index !== `${held.index}` && index !== `${held.index - 1}`)) return undefined
    this.#shown.set(token, held)
    return held
  }

  #findSaved(letters: string): Held | undefined {
    if (this.#saved.size === 0) return undefined
    const digest = digestOf(letters)
    const held = this.#saved.get(digest)
    if (held === undefined) return undefined
    this.#saved.delete(digest)
    this.#held.set(letters, held)
    return held
  }

  /** Another member may have applied more of the log, and the token may be from there. */
  override learn(token: string): Promise<void> | undefined {
    if (this.#shown.has(token) || this.#find(token) !== undefined) return undefined
    const { loop } = this.#parts
    const [, index] = /^[a-zA-Z]+\.(\d{1,16})$/.exec(token) ?? []
    return Number(index) >= loop.appliedIndex ? loop.catchUp() : undefined
  }

  override clear(): void {
    for (const tokens of [this.#held, this.#shown, this.#saved]) tokens.clear()
    this.#hasNews = true
  }

  override save(): void {
    if (!this.#hasNews) return
    this.#hasNews = false
    const { clock, disk, tokenPath, logger } = this.#parts
    const nowMs = clock.monotonicMs()
    const monotonicToWallMs = clock.wallMs() - nowMs
    const newest = [...this.#saved.values(), ...this.#held.values()]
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
      for (const tokens of [this.#held, this.#shown, this.#saved])
        for (const [name, { expiryMs }] of tokens) if (expiryMs <= nowMs) tokens.delete(name)
    }
    if (this.#held.size < TOKENS_MAX) return
    const [oldest = ''] = this.#held.keys()
    this.#held.delete(oldest)
    this.#shown.clear()
  }
}
