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

/** Finds the rule with the longest prefix that matches a key, in a trie. It reads each byte once, and allocates nothing. */
export class PrefixRules<Rule extends Pick<PrefixRule, 'prefix' | 'isPerDirectory'>> {
  /** For each byte, its column in `#children`. All bytes that are in no prefix have column 0. */
  readonly #columns = new Uint16Array(256)
  readonly #width: number
  /** A row for each node, of which 0 is the root. 0 also means that there is no child. */
  readonly #children: Uint32Array
  /** By node: the rule for that prefix, and the one for its directories, which takes precedence. */
  readonly #plainRules: (Rule | undefined)[] = [undefined]
  readonly #directoryRules: (Rule | undefined)[] = [undefined]
  /** The result of `match`: how many bytes of the key have matched, including the name of the directory. */
  matchedLength = 0

  constructor(rules: readonly Rule[]) {
    const allBytes = rules.flatMap(({ prefix }) => [...prefix])
    let width = 1
    for (const byte of new Set(allBytes)) this.#columns[byte] = width++
    this.#width = width
    this.#children = new Uint32Array((allBytes.length + 1) * width)
    for (const rule of rules) {
      let node = 0
      for (const byte of rule.prefix) {
        const cell = node * width + this.#columns[byte]!
        if (this.#children[cell] === 0) {
          this.#children[cell] = this.#plainRules.push(undefined) - 1
          this.#directoryRules.push(undefined)
        }
        node = this.#children[cell]!
      }
      if (rule.isPerDirectory) this.#directoryRules[node] = rule
      else this.#plainRules[node] = rule
    }
  }

  /** Matches the key `bytes[start, end)`. */
  match(bytes: Uint8Array, start: number, end: number): Rule | undefined {
    const plainRules = this.#plainRules
    const directoryRules = this.#directoryRules
    const children = this.#children
    const columns = this.#columns
    const width = this.#width
    let found: Rule | undefined
    for (let at = start, node = 0; ; at++) {
      const slash = directoryRules[node] === undefined ? end : nextSlash(bytes, at, end)
      if (slash < end) {
        found = directoryRules[node]
        this.matchedLength = slash + 1 - start
      } else if (plainRules[node] !== undefined) {
        found = plainRules[node]
        this.matchedLength = at - start
      }
      if (at === end) return found
      node = children[node * width + columns[bytes[at]!]!]!
      if (node === 0) return found
    }
  }
}

/** @returns `end` if there is none */
function nextSlash(bytes: Uint8Array, at: number, end: number): number {
  while (at < end && bytes[at] !== SLASH) at++
  return at
}
