/**
 * Asserts a rule that only a bug can break.
 *
 * @param rule the sentence that must be true
 * @param subject the number of the record, node or block that the rule is about
 */
export function invariant(holds: boolean, rule: string, subject?: number): asserts holds {
  if (!holds)
    throw new Error(`mvcc invariant violated: ${rule}${subject === undefined ? '' : ` (${subject})`}`)
}
