/** Asserts `rule`. `subject` is the number of the record, node or block that it is about. */
export function invariant(holds: boolean, rule: string, subject?: number): asserts holds {
  if (!holds)
    throw new Error(`mvcc invariant violated: ${rule}${subject === undefined ? '' : ` (${subject})`}`)
}
