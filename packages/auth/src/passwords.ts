import { createHmac, randomBytes, timingSafeEqual } from 'node:crypto'
import { ApiError } from '@etcd-ts/api'
import { genSalt, genSaltSync, hash, hashSync } from 'bcrypt'
import { type Client, FairQueue } from './fair-queue.ts'

const COST = 10
const COST_MIN = 4
const COST_MAX = 31
/** How many passwords are remembered as right, so that bcrypt need not run again. */
const CACHED_MAX = 1000
/** How many clients may wait for one check. */
const SHARING_MAX = 10_000
/** The hash of no password: checking it makes a wrong name take as long as a wrong password. */
const DUMMY_HASH = '$2a$10$N9qo8uLOickgx2ZMRZoMyeIjZAgcfl7p92ldGxad68LJZdL17lhWy'
/** Bcrypt ignores the bytes of a password beyond these. */
export const PASSWORD_BYTES_MAX = 72
/** Cost with salt, and digest. Go ignores the version (`$2a$`, `$2b$`, `$2y$` of PHP and htpasswd) and what follows the digest. */
const HASH_PARTS = /^\$2[a-z]?\$(\d\d\$[./\w]{22})([./\w]{31})/
/** From this length on, the library's `$2a$` counts a password's bytes modulo 256, unlike Go's. */
const WRAPPING_BYTES = 255

const significant = (password: string): Buffer => Buffer.from(password).subarray(0, PASSWORD_BYTES_MAX)

/** Whether Go's bcrypt accepts the password, or an earlier build hashed it without cutting it short. */
async function compare(password: string, passwordHash: string): Promise<boolean> {
  const [, salt, digest = ''] = HASH_PARTS.exec(passwordHash) ?? []
  if (salt === undefined) return false
  const matches = async (input: Buffer | string): Promise<boolean> => {
    // The library rejects a cost or salt that bcrypt does not have.
    const computed = await hash(input, `$2a$${salt}`).catch(() => undefined)
    return (
      computed !== undefined &&
      timingSafeEqual(Buffer.from(computed.slice(-digest.length)), Buffer.from(digest))
    )
  }
  return (
    (await matches(significant(password))) ||
    (Buffer.byteLength(password) >= WRAPPING_BYTES && matches(password))
  )
}

/** For passwords that this member is to know, whoever waits. */
const NO_CLIENT: Client = { address: '', isWaiting: () => true }

/** The clients of one address who have sent the same password. They wait for one check, until the last of them has left. */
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
 * Hashes passwords with bcrypt and checks them, one at a time on the thread pool: each takes some fifty milliseconds.
 *
 * A right one is remembered as a digest under a key of this process, together with its hash, and stays right for as long as
 * the user has that hash. The v2 API needs that, because its clients send their password with each request.
 */
export class Passwords {
  readonly #cost: number
  readonly #key = randomBytes(32)
  readonly #cache = new Map<string, Buffer>()
  /** Those under way, by address and digest. */
  readonly #checks = new Map<string, SharedCheck>()
  readonly #queue = new FairQueue()

  /** @param cost each step doubles the time that a hash takes; one that bcrypt does not have means the usual one, as in etcd */
  constructor(cost = COST) {
    this.#cost = cost >= COST_MIN && cost <= COST_MAX ? cost : COST
  }

  async hash(password: string): Promise<string> {
    const hashed = this.#queue.run(NO_CLIENT, async () =>
      hash(significant(password), await genSalt(this.#cost, 'a')),
    )
    return (await hashed)!
  }

  /** Hashes a password at once, on this thread: for log entries, which cannot wait. */
  hashNow(password: string): string {
    return hashSync(significant(password), genSaltSync(this.#cost, 'a'))
  }

  /**
   * Whether a password is right.
   *
   * @param passwordHash undefined when the user does not exist
   * @throws ApiError `tooManyRequests` (as a rejection) as `Turns.take` does
   */
  check(
    password: string,
    passwordHash: string | undefined,
    client: Client = NO_CLIENT,
  ): boolean | Promise<boolean> {
    if (passwordHash === undefined)
      return this.#queue.run(client, () => compare(password, DUMMY_HASH)).then(() => false)
    const digest = createHmac('sha256', this.#key).update(passwordHash).update('\0').update(password).digest()
    if (this.#isCached(passwordHash, digest)) return true
    const name = `${client.address} ${digest.toString('latin1')}`
    let check = this.#checks.get(name)
    // One that nobody waits for may have lost its place.
    if (check?.isWaiting() !== true) {
      check = new SharedCheck(client.address)
      this.#checks.set(name, check)
    }
    if (check.clients.length >= SHARING_MAX) return Promise.reject(new ApiError('tooManyRequests'))
    check.clients.push(client)
    return (check.isMatch ??= this.#compare(password, passwordHash, digest, check).finally(() => {
      if (this.#checks.get(name) === check) this.#checks.delete(name)
    }))
  }

  async #compare(password: string, passwordHash: string, digest: Buffer, client: Client): Promise<boolean> {
    const isMatch = await this.#queue.run(client, () => {
      // Clients elsewhere may have sent the same.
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
