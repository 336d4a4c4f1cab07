/** Asserts `rule`, in production too. `subject` is the number of the record, revision or entry that it is about. */
export function invariant(holds: boolean, rule: string, subject?: number): asserts holds {
  if (!holds) throw new Error(`invariant violated: ${rule}${subject === undefined ? '' : ` (${subject})`}`)
}
