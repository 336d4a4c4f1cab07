/** The latest few observations, with their times. */
export class Recent {
  readonly #countMax: number
  readonly #observations: { readonly atMs: number; readonly value: number }[] = []

  constructor(countMax: number) {
    this.#countMax = countMax
  }

  /** @param atMs monotonic time */
  add(atMs: number, value: number): void {
    if (this.#observations.push({ atMs, value }) > this.#countMax) this.#observations.shift()
  }

  /** The values from `sinceMs` on, oldest first. */
  since(sinceMs: number): number[] {
    return this.#observations.filter(({ atMs }) => atMs >= sinceMs).map(({ value }) => value)
  }
}
