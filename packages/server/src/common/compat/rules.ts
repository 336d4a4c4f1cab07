/**
 * What a member does differently at different cluster versions. Members diverge if they apply an entry differently, so
 * each behaves like the oldest release of etcd that the cluster may contain. docs/internals/release-rules.md is generated
 * from this table, and `tests/src/mixed/release-rules.test.ts` inverts each row.
 */
import { isAtLeast } from './version.ts'

interface Rule {
  /** The rule holds from the cluster version 3.`since` on. */
  readonly since: number
  /** What happens while it holds. */
  readonly what: string
  /** What earlier releases of etcd do, which is why it cannot hold earlier. */
  readonly why: string
}

export const releaseRules = {
  countsNestedPuts: {
    since: 5,
    what: 'Under the NOSPACE alarm, a txn is rejected even if all its puts are nested.',
    why: 'etcd 3.4 applies such a txn.',
  },
  checksWholeTxn: {
    since: 5,
    what: 'Apply checks all permissions of a txn. Otherwise the member that proposes it checks them.',
    why: 'etcd 3.4 ignores nested txns, and the lease and `prev_kv` of a put.',
  },
  letsStaleRootRevoke: {
    since: 5,
    what: 'The root role may revoke a lease even with an old auth revision.',
    why: 'Later leaders revoke expired leases as root, and a change to users or roles may overtake the entry. etcd 3.4 makes no exception.',
  },
  checksPermissionRanges: {
    since: 5,
    what: 'Apply rejects a permission with an invalid range.',
    why: 'etcd 3.4 may store it.',
  },
  hasHashedPasswords: {
    since: 5,
    what: "Entries carry a password's hash instead of the password, and clients may send their own hash.",
    why: 'etcd 3.4 does not know the field `hashedPassword`.',
  },
  issuesTokensAtPreviousIndex: {
    since: 5,
    what: 'A simple token ends in the index before that of its entry.',
    why: "etcd 3.4 uses the entry's own index, and the releases reject each other's tokens.",
  },
  hasClusterEntries: {
    since: 5,
    what: 'Downgrades, member attributes and the cluster version can always be written as v3 entries.',
    why: 'etcd 3.4 panics on them, also when it replays its log.',
  },
  persistsLeaseCheckpoints: {
    since: 6,
    what: "A lease's remaining TTL is stored, without the feature gate `LeaseCheckpointPersist`.",
    why: 'etcd 3.5 stores it only with that gate.',
  },
  recordsStorageVersion: {
    since: 6,
    what: 'The database and its snapshots record the storage version.',
    why: 'Files of etcd 3.5 record none.',
  },
  alignsV2Index: {
    since: 6,
    what: "An empty v2 store takes its index from the entry's, before a v2 request or a downgrade to 3.5.",
    why: 'Up to etcd 3.5, every member keeps the same v2 index. The snapshots of later releases lose it.',
  },
  checksTopLevelRanges: {
    since: 7,
    what: 'Every member rejects a txn with a top-level range at a bad revision, so the leader need not rewrite forwarded txns.',
    why: 'Up to etcd 3.6, members without a waiting client skip such ranges, and apply the writes.',
  },
} satisfies Record<string, Rule>

export type Rules = { readonly [Name in keyof typeof releaseRules]: boolean }

/** The rules of a cluster that has no version yet. */
const ASSUMED_VERSION = '3.5.0'

/** @param clusterVersion `X.Y.0`. No rule holds if it is malformed */
export function rulesAt(clusterVersion = ASSUMED_VERSION): Rules {
  const rows = Object.entries(releaseRules)
  return Object.fromEntries(
    rows.map(([name, { since }]) => [name, isAtLeast(clusterVersion, since)]),
  ) as Rules
}
