/**
 * Certificate policy validation (RFC 5280 section 6.1). etcd requests no policy, so this matters only if a CA in the
 * chain requires one.
 */
import { type Certificate, isSelfIssued } from './certificate.ts'

const ANY = '2.5.29.32.0'

/** @param chain from the leaf to the trusted CA, whose own policies are ignored */
export function satisfiesPolicies(chain: readonly Certificate[]): boolean {
  const [leaf, ...cas] = chain.slice(0, -1)
  if (leaf === undefined) return true
  const left = { required: Infinity, mapping: Infinity, wildcard: Infinity }
  // Only the deepest level of the RFC's valid_policy_tree affects the result, so only that level is kept.
  let expected = new Set([ANY])
  const continuedBy = ({ policies }: Certificate, allowsWildcard: boolean): Set<string> =>
    new Set([
      ...policies.filter((policy) => policy !== ANY && (expected.has(policy) || expected.has(ANY))),
      ...(allowsWildcard && policies.includes(ANY) ? expected : []),
    ])
  for (const ca of cas.reverse()) {
    if (ca.policyMappings.flat().includes(ANY)) return false
    const valid = continuedBy(ca, left.wildcard > 0 || isSelfIssued(ca))
    const mappings = ca.policyMappings.filter(([from]) => valid.has(from) || valid.has(ANY))
    for (const [from] of mappings) valid.delete(from)
    if (left.mapping > 0) for (const [, to] of mappings) valid.add(to)
    expected = valid
    for (const limit of ['required', 'mapping', 'wildcard'] as const)
      left[limit] = Math.min(left[limit] - (isSelfIssued(ca) ? 0 : 1), ca.policyLimits[limit])
  }
  const isRequired = left.required <= 1 || leaf.policyLimits.required === 0
  return !isRequired || continuedBy(leaf, left.wildcard > 0).size > 0
}
