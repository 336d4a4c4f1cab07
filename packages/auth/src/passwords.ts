import { createHmac, randomBytes, timingSafeEqual } from 'node:crypto'
import { type ApiError, bytesOf } from '@etcd-ts/api'
import { genSalt, genSaltSync, hash, hashSync } from 'bcrypt'
import { type Client, FairQueue } from './fair-queue.ts'

const COST = 10
const COST_MIN = 4
const COST_MAX = 31
/** Size of the cache of verified passwords, which skip bcrypt. */
const CACHED_MAX = 1000
/** Maximum number of requests that share one check. */
const SHARING_MAX = 10_000
/** Compared against when the user does not exist, so that response time does not reveal which names exist. */
const DUMMY_HASH = '$2a$10$N9qo8uLOickgx2ZMRZoMyeIjZAgcfl7p92ldGxad68LJZdL17lhWy'
/** bcrypt ignores everything after this many bytes of a password. */
export const PASSWORD_BYTES_MAX = 72
/**
 * Captures cost and salt, then the digest. Go ignores the version (`$2a$`, `$2b$`, or `$2y$` from PHP and htpasswd)
 * and any trailing text.
 */
const HASH_PARTS = /^\$2[a-z]?\$(\d\d\$[./\w]{22})([./\w]{31})/
/** From this length on, the library's `$2a$` takes the password length modulo 256. Go's does not. */
const WRAPPING_BYTES = 255

const significant = (password: string): Buffer =>
  Buffer.from(bytesOf(password)).subarray(0, PASSWORD_BYTES_MAX)

/**
 * Whether the password matches as in Go's bcrypt, or as etcd-ts 0.1.0 hashed it: with U+FFFD in place of invalid
 * UTF-8, or untruncated.
 */
async function compare(password: string, passwordHash: string): Promise<boolean> {
  const [, salt, digest = ''] = HASH_PARTS.exec(passwordHash) ?? []
  if (salt === undefined) return false
  const matches = async (input: Buffer | string): Promise<boolean> => {
    // The library throws on an invalid cost or salt, which counts as a mismatch.
    const computed = await hash(input, `$2a$${salt}`).catch(() => undefined)
    return (
      computed !== undefined &&
      timingSafeEqual(Buffer.from(computed.slice(-digest.length)), Buffer.from(digest))
    )
  }
  // gRPC had one U+FFFD per invalid byte, and the v2 API has one per invalid sequence.
  for (const text of new Set([
    password,
    password.toWellFormed(),
    Buffer.from(bytesOf(password)).toString(),
  ])) {
    if (await matches(significant(text))) return true
    if (text.isWellFormed() && Buffer.byteLength(text) >= WRAPPING_BYTES && (await matches(text))) return true
  }
  return false
}

/** For work that runs to completion whether or not a client is still connected. */
const NO_CLIENT: Client = { address: '', isWaiting: () => true }

/** One bcrypt run for all requests with the same address and password. It stays queued until all disconnect. */
class SharedCheck implements Client {
  readonly address: string
  readonly clients: Client[] = []
  isMatch: Promise<boolean> | undefined

  constructor(address: string) {
    this.address = address
  }

  isWaiting(): boolean {
    return this.clients.some((client) => client.isWaiting())
  }
}

/**
 * Hashes and verifies passwords with bcrypt. Each run takes about 50 ms, so they are serialized and run on the thread
 * pool.
 *
 * A verified password is cached as an HMAC under a per-process key. The cache is keyed by the stored hash, so
 * changing the password invalidates the entry. The v2 API depends on this cache, because its clients send their
 * password with every request.
 */
export class Passwords {
  readonly #cost: number
  readonly #key = randomBytes(32)
  readonly #cache = new Map<string, Buffer>()
  readonly #checks = new Map<string, SharedCheck>()
  readonly #queue: FairQueue

  /**
   * @param cost each increment doubles the hashing time. As in etcd, an invalid value selects the default.
   * @param overloaded creates the error for a request that finds the queue full
   */
  constructor(cost = COST, overloaded?: () => ApiError) {
    this.#queue = new FairQueue(overloaded)
    this.#cost = cost >= COST_MIN && cost <= COST_MAX ? cost : COST
  }

  async hash(password: string): Promise<string> {
    const hashed = this.#queue.run(NO_CLIENT, async () =>
      hash(significant(password), await genSalt(this.#cost, 'a')),
    )
    return (await hashed)!
  }

  /** Hashes synchronously, blocking the event loop. Only for apply, which cannot wait. */
  hashNow(password: string): string {
    return hashSync(significant(password), genSaltSync(this.#cost, 'a'))
  }

  /**
   * Verifies a password. Returns synchronously if it is cached.
   *
   * @param passwordHash undefined if the user does not exist
   * @throws ApiError `tooManyRequests` (as a rejection) if the queue is full
   */
  check(
    password: string,
    passwordHash: string | undefined,
    client: Client = NO_CLIENT,
  ): boolean | Promise<boolean> {
    if (passwordHash === undefined)
      return this.#queue.run(client, () => compare(password, DUMMY_HASH)).then(() => false)
    const digest = createHmac('sha256', this.#key)
      .update(passwordHash)
      .update('\0')
      .update(bytesOf(password))
      .digest()
    if (this.#isCached(passwordHash, digest)) return true
    const name = `${client.address} ${digest.toString('latin1')}`
    let check = this.#checks.get(name)
    // A check whose clients have all disconnected may already have been dropped from the queue.
    if (check?.isWaiting() !== true) {
      check = new SharedCheck(client.address)
      this.#checks.set(name, check)
    }
    if (check.clients.length >= SHARING_MAX) return Promise.reject(this.#queue.overloaded())
    check.clients.push(client)
    return (check.isMatch ??= this.#compare(password, passwordHash, digest, check).finally(() => {
      if (this.#checks.get(name) === check) this.#checks.delete(name)
    }))
  }

  async #compare(password: string, passwordHash: string, digest: Buffer, client: Client): Promise<boolean> {
    const isMatch = await this.#queue.run(client, () => {
      // A request from another address may have verified the same password while this one was queued.
      return this.#isCached(passwordHash, digest) || compare(password, passwordHash)
    })
    if (isMatch === true) this.#remember(passwordHash, digest)
    return isMatch === true
  }

  #isCached(passwordHash: string, digest: Buffer): boolean {
    const known = this.#cache.get(passwordHash)
    return known !== undefined && timingSafeEqual(known, digest)
  }

  #remember(passwordHash: string, digest: Buffer): void {
    const [oldest] = this.#cache.keys()
    if (oldest !== undefined && this.#cache.size >= CACHED_MAX) this.#cache.delete(oldest)
    this.#cache.set(passwordHash, digest)
  }
}
