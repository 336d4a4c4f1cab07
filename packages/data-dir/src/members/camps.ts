/** Members by what they have in common, such as the hash of their data. */
export class Camps<Key, Member = bigint> {
  readonly #camps = new Map<Key, Member[]>()

  add(key: Key, member: Member): void {
    const camp = this.#camps.get(key)
    if (camp === undefined) this.#camps.set(key, [member])
    else camp.push(member)
  }

  get size(): number {
    return this.#camps.size
  }

  /** The camp that more than half of all members belong to, if there is one. */
  majorityOf(memberCount: number): readonly Member[] | undefined {
    return [...this.#camps.values()].find((camp) => camp.length > memberCount / 2)
  }

  [Symbol.iterator](): IterableIterator<[Key, readonly Member[]]> {
    return this.#camps.entries()
  }
}
