/** The findings about the limits of `--quota-prefix-bytes`. */
import { textOf } from '@etcd-ts/api'
import { type ClusterView, highest } from './cluster-view.ts'
import type { Finding, LimitedPrefix } from './finding-types.ts'
import { compact } from './findings-space.ts'

const WARNING_SHARE = 0.7
/** A member rejects the new key that would exceed 80%, so a growing prefix stops just short of that. */
const FULL_SHARE = 0.79
/** The start of a prefix that needs no quoting and is not taken for a flag. `du` of it includes the prefix. */
const PLAIN_START = /^[\w/][\w@%+=:,./-]{0,255}/

function shareOf({ usedBytes, limitBytes }: Omit<LimitedPrefix, 'prefix'>): number {
  return usedBytes / limitBytes
}

/** The prefixes to warn of, the fullest first, as the member with the strictest rules reports them. */
export function crowdedPrefixes({ working }: ClusterView): LimitedPrefix[] {
  const lists = working.map(({ facts }) => facts.report?.prefixQuotas ?? [])
  return (highest(lists, ([fullest]) => (fullest ? shareOf(fullest) : 0)) ?? [])
    .filter((quota) => shareOf(quota) >= WARNING_SHARE)
    .map(({ prefix, usedBytes, limitBytes }) => ({ prefix: textOf(prefix), usedBytes, limitBytes }))
}

/** @param store the findings about the whole store */
export function prefixSpace(view: ClusterView, store: readonly Finding[]): Finding[] {
  const prefixes = crowdedPrefixes(view)
  const [fullest] = prefixes
  if (fullest === undefined) return []
  const kept = view.details.prefixKeptRevisions
  // The CORRUPT alarm rejects a compaction, and so may an earlier compaction.
  const mayCompact = store.every(
    ({ kind, remedies }) => kind !== 'corrupt' && remedies.every(({ purpose }) => purpose !== 'compact'),
  )
  const remedies = [
    ...view.remedy('findLargeKeys', ['du', ...(PLAIN_START.exec(fullest.prefix) ?? [])]),
    ...(kept !== undefined && mayCompact ? compact(view, kept) : []),
  ]
  const kind = shareOf(fullest) >= FULL_SHARE ? 'prefixFull' : 'prefixFillingUp'
  return [{ kind, severity: 'warning', members: [], remedies, prefixes }]
}

export function prefixRuleFindings({ responding }: ClusterView): Finding[] {
  const ours = responding.filter(({ facts }) => facts.report)
  const rules = new Set(ours.map(({ facts }) => facts.report!.prefixRules.map((rule) => textOf(rule)).join()))
  // A member of etcd-ts that has given no report still has the metrics of its disks.
  const etcd = responding.filter(({ facts }) => !facts.report && !facts.disks?.length)
  const findings: Finding[] = []
  if (rules.size > 1)
    findings.push({ kind: 'prefixRulesDiffer', severity: 'warning', members: ours, remedies: [] })
  if (etcd.length > 0 && [...rules].some((text) => text !== ''))
    findings.push({ kind: 'prefixRulesUnenforced', severity: 'warning', members: etcd, remedies: [] })
  return findings
}
