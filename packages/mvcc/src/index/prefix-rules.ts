import { latin1 } from '@etcd-ts/platform'

/** A limit on the space that the keys of a prefix may use (`--quota-prefix-bytes`). */
export interface PrefixRule {
  readonly prefix: Uint8Array
  /** Whether each directory directly below the prefix has a limit of its own. Keys beside those directories do not match. */
  readonly isPerDirectory: boolean
  readonly limitBytes: number
}

/** A rule's prefix as it is written in the flag, with one character per byte. */
export function patternOf({ prefix, isPerDirectory }: PrefixRule): string {
  return latin1(prefix) + (isPerDirectory ? '*/' : '')
}

const SLASH = 0x2f

/** Finds the rule with the longest prefix that matches a key, without allocating. */
export class PrefixRules {
  /** In the order of their prefixes. Of two with the same prefix, that for its directories is the later one. */
  readonly #rules: readonly PrefixRule[]
  /** For each rule, the last one before it whose prefix also starts its own, or -1. */
  readonly #parents: number[] = []
  /** The result of `match`: how many bytes of the key have matched, including the name of the directory. */
  matchedLength = 0

  constructor(rules: readonly PrefixRule[]) {
    this.#rules = rules.toSorted((a, b) => Buffer.compare(a.prefix, b.prefix) || (a.isPerDirectory ? 1 : -1))
    for (const [i, { prefix }] of this.#rules.entries())
      this.#parents.push(this.#enclosing(i - 1, prefix, 0, prefix.length))
  }

  /** Matches the key `bytes[start, end)`. */
  match(bytes: Uint8Array, start: number, end: number): PrefixRule | undefined {
    let low = -1
    for (let high = this.#rules.length; high - low > 1;) {
      const middle = (low + high) >> 1
      if (compareStart(this.#rules[middle]!.prefix, bytes, start, end) <= 0) low = middle
      else high = middle
    }
    // Every prefix of the key is a prefix of the last rule that sorts before the key.
    for (let i = this.#enclosing(low, bytes, start, end); i >= 0; i = this.#parents[i]!) {
      const rule = this.#rules[i]!
      let at = start + rule.prefix.length
      if (rule.isPerDirectory) {
        while (at < end && bytes[at] !== SLASH) at++
        if (at++ === end) continue
      }
      this.matchedLength = at - start
      return rule
    }
    return undefined
  }

  /** @returns the first of rule `i` and its parents whose prefix starts the key, or -1 */
  #enclosing(i: number, bytes: Uint8Array, start: number, end: number): number {
    while (i >= 0 && compareStart(this.#rules[i]!.prefix, bytes, start, end) !== 0) i = this.#parents[i]!
    return i
  }
}

/** @returns 0 if the key `bytes[start, end)` starts with `prefix`, and otherwise the sign of their order */
function compareStart(prefix: Uint8Array, bytes: Uint8Array, start: number, end: number): number {
  for (let i = 0; i < prefix.length; i++) {
    if (start + i === end) return 1
    const difference = prefix[i]! - bytes[start + i]!
    if (difference !== 0) return difference
  }
  return 0
}
