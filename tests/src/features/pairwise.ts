/** The values that each factor can have. */
type Factors = Readonly<Record<string, readonly unknown[]>>

/** One value of each factor. */
export type CaseOf<Given extends Factors> = { readonly [Name in keyof Given]: Given[Name][number] }

/**
 * Chooses few cases in which every two values of different factors meet. The choice is greedy, and always the same.
 *
 * @param counts whether a case tests that the values of two factors work together; at least one case must, for each pair
 */
export function pairwise<Given extends Factors>(
  factors: Given,
  counts: (chosen: CaseOf<Given>, names: readonly (keyof Given)[]) => boolean,
): CaseOf<Given>[] {
  const names = Object.keys(factors)
  let all: object[] = [{}]
  for (const name of names)
    all = all.flatMap((some) => factors[name]!.map((value) => ({ ...some, [name]: value })))
  const candidates = (all as CaseOf<Given>[]).map((values) => {
    const pairs = names
      .flatMap((first, i) => names.slice(i + 1).map((second) => [first, second]))
      .filter((two) => counts(values, two))
      .map((two) => two.map((name) => `${name}=${String(values[name])}`).join())
    return { values, pairs }
  })
  const missing = new Set(candidates.flatMap(({ pairs }) => pairs))
  const gain = ({ pairs }: { pairs: string[] }): number => pairs.filter((pair) => missing.has(pair)).length
  const cases: CaseOf<Given>[] = []
  while (missing.size > 0) {
    const best = candidates.reduce((a, b) => (gain(b) > gain(a) ? b : a))
    for (const pair of best.pairs) missing.delete(pair)
    cases.push(best.values)
  }
  return cases
}
