/** Groups members by the hash of their data, to find the state that a majority agrees on. */
export class HashGroups<Key, Member = bigint> {
  readonly #groups = new Map<Key, Member[]>()

  add(key: Key, member: Member): void {
    const group = this.#groups.get(key)
    if (group === undefined) this.#groups.set(key, [member])
    else group.push(member)
  }

  get size(): number {
    return this.#groups.size
  }

  /** The group that holds a majority of `memberCount` members, if any. */
  majorityOf(memberCount: number): readonly Member[] | undefined {
    return [...this.#groups.values()].find((group) => group.length > memberCount / 2)
  }

  [Symbol.iterator](): IterableIterator<[Key, readonly Member[]]> {
    return this.#groups.entries()
  }
}
