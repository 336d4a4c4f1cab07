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

/** A rule whose prefix a key has. It fails to match only if it is per directory, and the key is in none. */
interface Candidate<Rule> {
  readonly rule: Rule
  readonly prefixLength: number
  readonly isPerDirectory: boolean
  /** The candidate to try if this one fails. */
  readonly next: Candidate<Rule> | undefined
}

/** Finds the rule with the longest prefix that matches a key, in a trie. It allocates nothing. */
export class PrefixRules<Rule extends Pick<PrefixRule, 'prefix' | 'isPerDirectory'>> {
  /** For each byte, its column in `#children`. All bytes that are in no prefix have column 0. */
  readonly #columns = new Uint16Array(256)
  readonly #width: number
  /** A row for each node. A cell has the offset of a child's row, or that of the root, 0, if there is no child. */
  readonly #children: Int32Array
  /** By node: the best candidate for a key that leaves the trie there. */
  readonly #candidates: (Candidate<Rule> | undefined)[] = [undefined]
  /** The result of `match`: how many bytes of the key have matched, including the name of the directory. */
  matchedLength = 0

  constructor(rules: readonly Rule[]) {
    const allBytes = rules.flatMap(({ prefix }) => [...prefix])
    let width = 1
    for (const byte of new Set(allBytes)) this.#columns[byte] = width++
    this.#width = width
    const children = (this.#children = new Int32Array((allBytes.length + 1) * width))
    const candidates = this.#candidates
    // In this order, a node has all its candidates before a child inherits them, and a later rule takes precedence.
    const rankOf = ({ prefix, isPerDirectory }: Rule): number => 2 * prefix.length + Number(isPerDirectory)
    for (const rule of rules.toSorted((a, b) => rankOf(a) - rankOf(b))) {
      const { prefix, isPerDirectory } = rule
      let node = 0
      for (const byte of prefix) {
        const cell = node * width + this.#columns[byte]!
        children[cell] ||= (candidates.push(candidates[node]) - 1) * width
        node = children[cell] / width
      }
      candidates[node] = { rule, prefixLength: prefix.length, isPerDirectory, next: candidates[node] }
    }
  }

  /** Matches the key `bytes[start, end)`. */
  match(bytes: Uint8Array, start: number, end: number): Rule | undefined {
    const children = this.#children
    const columns = this.#columns
    let row = 0
    for (let at = start; at < end; at++) {
      const child = children[row + columns[bytes[at]!]!]!
      if (child === 0) break
      row = child
    }
    for (let each = this.#candidates[row / this.#width]; each !== undefined; each = each.next) {
      const prefixEnd = start + each.prefixLength
      const matchEnd = each.isPerDirectory ? nextSlash(bytes, prefixEnd, end) + 1 : prefixEnd
      if (matchEnd > end) continue
      this.matchedLength = matchEnd - start
      return each.rule
    }
    return undefined
  }
}

/** @returns `end` if there is none */
function nextSlash(bytes: Uint8Array, at: number, end: number): number {
  while (at < end && bytes[at] !== SLASH) at++
  return at
}
