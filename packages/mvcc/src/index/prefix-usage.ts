import { latin1, invariant } from '@etcd-ts/platform'
import { type PrefixRule, PrefixRules, patternOf } from './prefix-rules.ts'

/** The keys that share one limit. */
export interface PrefixAccount {
  /** Their prefix, with one character per byte. The directories that share an account have a star for their name. */
  readonly name: string
  readonly rule: PrefixRule
  /** The `rowBytes` of their current values and their history. */
  readonly bytes: number
}

interface Account extends PrefixAccount {
  bytes: number
  /** Its keys in the index, including deleted ones. */
  keys: number
  /** Its place in `#accounts`. */
  readonly number: number
}

interface RuleUsage extends Pick<PrefixRule, 'prefix' | 'isPerDirectory'> {
  /** The rule's own account, which its further directories share. */
  readonly own: Account
  /** How many directories have another. */
  directories: number
}

/** A rule's further directories, and those with longer prefixes, share one account. Both bound the memory of the accounts. */
export const DIRECTORIES_MAX = 10_000
const NAME_BYTES_MAX = 512
/** A power of two. */
const CACHED_DIRECTORIES = 1024

/**
 * The space that each limited prefix uses. `KeyIndex` reports every change, also while it is built from the rows, so the sums are
 * neither stored nor replicated.
 *
 * A key keeps its account for as long as it is in the index, so only a new key has to be matched.
 */
export class PrefixUsage {
  readonly #rules: PrefixRules<RuleUsage>
  readonly #ofRule = new Map<PrefixRule, RuleUsage>()
  readonly #byName = new Map<string, Account>()
  /** Directories by a hash of their name. It saves most puts the string that `#byName` needs. */
  readonly #cached = Array.from({ length: CACHED_DIRECTORIES }, (): Account | undefined => undefined)
  /** The number 0 stands for no account. */
  readonly #accounts: (Account | undefined)[] = [undefined]
  readonly #freeNumbers: number[] = []
  /** The number of each key's account, by its id. */
  #numbers = new Uint32Array(1024)

  constructor(rules: readonly PrefixRule[]) {
    for (const rule of rules) {
      const { prefix, isPerDirectory } = rule
      this.#ofRule.set(rule, {
        prefix,
        isPerDirectory,
        own: this.#open(patternOf(rule), rule),
        directories: 0,
      })
    }
    this.#rules = new PrefixRules([...this.#ofRule.values()])
  }

  /** The prefixes that a rule names, and the directories that have keys. In no particular order. */
  list(): PrefixAccount[] {
    return this.#accounts.filter(
      (account): account is Account =>
        account !== undefined && (account.keys > 0 || !account.rule.isPerDirectory),
    )
  }

  named(name: string): PrefixAccount | undefined {
    return this.#byName.get(name)
  }

  /** The account of the key with this id, if it is limited. */
  of(id: number): PrefixAccount | undefined {
    return this.#accounts[this.#numbers[id]!]
  }

  /** Whether a key of this rule may have another account than `forNewKey` returns, because its directory came too late for one. */
  hasSharedKeys(rule: PrefixRule): boolean {
    return rule.isPerDirectory && this.#ofRule.get(rule)!.own.keys > 0
  }

  /** The account that the key `bytes[start, end)` would get if it were added now. That of a new directory is not kept. */
  forNewKey(bytes: Uint8Array, start: number, end: number): PrefixAccount | undefined {
    const matched = this.#rules.match(bytes, start, end)
    const length = this.#rules.matchedLength
    if (matched?.isPerDirectory !== true || length > NAME_BYTES_MAX) return matched?.own
    const { prefix, own, directories } = matched
    const { rule } = own
    const slot = hashOf(bytes, start + prefix.length, start + length) & (CACHED_DIRECTORIES - 1)
    const cached = this.#cached[slot]
    // An account without keys has been closed.
    if (cached?.rule === rule && cached.keys > 0 && isDirectoryOf(cached, bytes, start, length)) return cached
    const name = latin1(bytes, start, start + length)
    const account = (this.#cached[slot] = this.#byName.get(name))
    return account ?? (directories < DIRECTORIES_MAX ? { name, rule, bytes: 0 } : own)
  }

  keyAdded(id: number, bytes: Uint8Array, start: number, end: number): void {
    if (id >= this.#numbers.length) {
      const numbers = new Uint32Array(2 * id)
      numbers.set(this.#numbers)
      this.#numbers = numbers
    }
    const found = this.forNewKey(bytes, start, end)
    if (found === undefined) return
    const account = 'number' in found ? (found as Account) : this.#open(found.name, found.rule)
    if (account !== found) this.#ofRule.get(found.rule)!.directories++
    account.keys++
    this.#numbers[id] = account.number
  }

  /** @param bytes negative for rows that are removed */
  charge(id: number, bytes: number): void {
    const account = this.#accounts[this.#numbers[id]!]
    if (account !== undefined) account.bytes += bytes
  }

  /** Its rows must have been subtracted. */
  keyRemoved(id: number): void {
    const account = this.#accounts[this.#numbers[id]!]
    this.#numbers[id] = 0
    if (account === undefined || --account.keys > 0) return
    const ofRule = this.#ofRule.get(account.rule)!
    if (account === ofRule.own) return
    ofRule.directories--
    this.#byName.delete(account.name)
    this.#accounts[account.number] = undefined
    this.#freeNumbers.push(account.number)
  }

  #open(name: string, rule: PrefixRule): Account {
    const account = {
      name,
      rule,
      bytes: 0,
      keys: 0,
      number: this.#freeNumbers.pop() ?? this.#accounts.length,
    }
    this.#accounts[account.number] = account
    this.#byName.set(name, account)
    return account
  }

  /** Asserts that the sums equal a recount of all keys in the index. */
  checkInvariants(
    keys: readonly { readonly id: number; readonly key: Uint8Array; readonly bytes: number }[],
  ): void {
    const sums = new Map([...this.#byName.values()].map((account) => [account, { keys: 0, bytes: 0 }]))
    for (const { id, key, bytes } of keys) {
      const account = this.#accounts[this.#numbers[id]!]
      invariant(
        account?.rule === this.#rules.match(key, 0, key.length)?.own.rule,
        'a key has an account of its rule',
        id,
      )
      if (account === undefined) continue
      const names = [latin1(key, 0, this.#rules.matchedLength), patternOf(account.rule)]
      invariant(names.includes(account.name), 'a key has the account of its directory, or the shared one', id)
      sums.get(account)!.keys++
      sums.get(account)!.bytes += bytes
    }
    for (const [account, sum] of sums)
      invariant(
        account.keys === sum.keys && account.bytes === sum.bytes,
        'an account sums its keys',
        account.number,
      )
  }
}

function hashOf(bytes: Uint8Array, start: number, end: number): number {
  let hash = 0
  for (let at = start; at < end; at++) hash = (Math.imul(hash, 31) + bytes[at]!) | 0
  return hash
}

/** Whether an account is named `bytes[start, start + length)`, which begins with the prefix of its rule. */
function isDirectoryOf({ name, rule }: Account, bytes: Uint8Array, start: number, length: number): boolean {
  if (name.length !== length) return false
  for (let i = rule.prefix.length; i < length; i++) if (name.charCodeAt(i) !== bytes[start + i]) return false
  return true
}
