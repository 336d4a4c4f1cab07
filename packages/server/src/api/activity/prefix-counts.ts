/** Keys are truncated to this length wherever they are kept. */
export const KEY_BYTES_MAX = 128

/** Up to six levels, which end in slashes or else in colons. A leading slash ends no level. */
const LEVELS = /^.[^/]*\/(?:[^/]*\/){0,5}|^.[^:]*:(?:[^:]*:){0,5}/s
const FIRST_WORD = /^\/?[a-z]+(?=[^a-z])/i

/** The start of a key as a latin1 string, which does not keep the request's buffer alive. */
export function keptKey(key: Uint8Array): string {
  return Buffer.from(key.buffer, key.byteOffset, Math.min(key.length, KEY_BYTES_MAX)).toString('latin1')
}

/** `/a/b/` for `/a/b/c`, and `user:` for `user:7`. A key without levels is its own prefix. */
export function prefixOf(key: string): string {
  return LEVELS.exec(key)?.[0] ?? key
}

/** A shorter prefix: `/a/` for `/a/b/`, `job` for `job-17`, and the empty one for `/a/` or `job`. */
function parentOf(prefix: string): string {
  return (LEVELS.test(prefix) ? LEVELS.exec(prefix.slice(0, -1)) : FIRST_WORD.exec(prefix))?.[0] ?? ''
}

export interface PrefixCount {
  reads: number
  writes: number
  /** Reads and writes, including older ones. */
  total: number
}

/** Requests by prefix. Each is counted once, under the longest prefix that has an entry. */
export class PrefixCounts {
  readonly entries = new Map<string, PrefixCount>()

  add(prefix: string, reads: number, writes: number, total = reads + writes): void {
    const count = this.entries.get(prefix)
    if (count === undefined) this.entries.set(prefix, { reads, writes, total })
    else {
      count.reads += reads
      count.writes += writes
      count.total += total
    }
  }

  /**
   * Leaves at most `sizeMax` entries besides the empty prefix. Rare prefixes are added to their parents, so that
   * `/users/` shows as hot when each request is for another `/users/ID/`.
   *
   * @param shareMin if there are too many entries, none is kept that has a smaller share of the requests
   */
  fold(sizeMax: number, shareMin = 0): void {
    const { entries } = this
    if (entries.size <= sizeMax) return
    const byLength: string[][] = []
    for (const prefix of entries.keys()) (byLength[prefix.length] ??= []).push(prefix)
    const shareOf = this.#shares()
    for (let length = byLength.length - 1; length > 0; length--) {
      for (const prefix of byLength[length] ?? []) {
        const parent = shareOf(prefix) < 1 / sizeMax ? parentOf(prefix) : ''
        if (parent === '') continue
        if (!entries.has(parent)) (byLength[parent.length] ??= []).push(parent)
        this.#move(prefix, parent)
      }
    }
    this.trim(sizeMax, shareMin)
  }

  /** Keeps the `sizeMax` largest entries that have `shareMin` of the requests, and adds the others to the empty prefix. */
  trim(sizeMax: number, shareMin = 0): void {
    const shareOf = this.#shares()
    const ranked = Array.from(this.entries.keys(), (prefix) => ({ prefix, share: shareOf(prefix) }))
      .filter(({ prefix }) => prefix !== '')
      .sort((a, b) => b.share - a.share)
    for (const [rank, { prefix, share }] of ranked.entries())
      if (rank >= sizeMax || share < shareMin) this.#move(prefix, '')
  }

  /** An entry's share of the recent requests or of all, whichever is larger. */
  #shares(): (prefix: string) => number {
    let recent = 0
    let all = 0
    for (const { reads, writes, total } of this.entries.values()) {
      recent += reads + writes
      all += total
    }
    return (prefix) => {
      const { reads, writes, total } = this.entries.get(prefix)!
      return Math.max((reads + writes) / (recent || 1), total / all)
    }
  }

  #move(from: string, to: string): void {
    const { reads, writes, total } = this.entries.get(from)!
    this.entries.delete(from)
    this.add(to, reads, writes, total)
  }
}
