/** How often each text has occurred. */
export type Tally = Record<string, number>

export function tally(counts: Tally, text: string): void {
  counts[text] = (counts[text] ?? 0) + 1
}

export const totalOf = (counts: Tally): number => Object.values(counts).reduce((sum, count) => sum + count, 0)
