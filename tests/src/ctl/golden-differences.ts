import type { SignedIn } from './golden-users.ts'

/** The families of recorded cases that are replayed. */
export const families: readonly string[] = [
  'alarm',
  'auth',
  'check',
  'compaction',
  'defrag',
  'elect',
  'endpoint',
  'etcd',
  'etcdutl',
  'kv',
  'lease',
  'lock',
  'make-mirror',
  'member',
  'move-leader',
  'role',
  'tls',
  'snapshot',
  'txn',
  'user',
  'watch',
  'v2-auth',
  'v2-backup',
  'v2-cluster-health',
  'v2-exec-watch',
  'v2-general',
  'v2-get',
  'v2-http',
  'v2-ls',
  'v2-member',
  'v2-mk',
  'v2-mkdir',
  'v2-rm',
  'v2-rmdir',
  'v2-role',
  'v2-set',
  'v2-setdir',
  'v2-update',
  'v2-updatedir',
  'v2-user',
  'v2-watch',
]

/** The recordings for families whose program the main reference release lacks. */
export const recordedIn: Readonly<Record<string, string>> = { etcdutl: '3.5.9' }

/**
 * The families that run no etcdctl. For them the mixed pairs add nothing: the client is irrelevant, and etcd produced
 * the recording.
 */
export const familiesWithoutCtl: readonly string[] = ['etcd', 'v2-http']

/** The families that run everywhere. */
export const usualFamilies: readonly string[] = ['compaction', 'txn', 'v2-http']

/**
 * The families that are also replayed with authentication, and the user for each. That user has all the permissions
 * that the family needs, so the responses match the recording. For v2 families it is a v2 user. The other families
 * are about users, or need no member.
 */
export const signedInFamilies: Readonly<Record<string, SignedIn>> = {
  alarm: 'root',
  check: 'root',
  compaction: 'root',
  defrag: 'root',
  elect: 'writer',
  endpoint: 'root',
  kv: 'writer',
  lease: 'writer',
  lock: 'writer',
  member: 'root',
  snapshot: 'root',
  'make-mirror': 'writer',
  'move-leader': 'root',
  txn: 'root',
  watch: 'root',
  'v2-backup': 'writer',
  'v2-cluster-health': 'writer',
  'v2-exec-watch': 'writer',
  'v2-general': 'writer',
  'v2-get': 'writer',
  'v2-http': 'root',
  'v2-ls': 'writer',
  'v2-member': 'root',
  'v2-mk': 'writer',
  'v2-mkdir': 'writer',
  'v2-rm': 'writer',
  'v2-rmdir': 'writer',
  'v2-set': 'writer',
  'v2-setdir': 'writer',
  'v2-update': 'writer',
  'v2-updatedir': 'writer',
  'v2-watch': 'writer',
}

/** Steps that are replayed with different settings than they were recorded with, by case name prefix. */
export const adapted: readonly {
  readonly case: string
  readonly step: number
  readonly change: { readonly until?: string; readonly timeout?: number; readonly cmd?: readonly string[] }
}[] = [
  // The recording allows a fraction of a second for the output; here a busy machine gets more.
  { case: 'elect-06', step: 0, change: { until: 'kvs' } },
  { case: 'lease-15', step: 0, change: { until: 'TTL' } },
  { case: 'lock-07', step: 0, change: { until: '/' } },
  // The key's lease may expire before the watch starts, so the watch requests the missed revisions.
  { case: 'watch-27', step: 2, change: { cmd: ['etcdctl', '--endpoints=${ep}', 'watch', 'foo', '--rev=3'] } },
  // A revoked lease is noticed at the next renewal.
  { case: 'lease-13', step: 2, change: { timeout: 60 } },
  // A command that does not exit on its own runs for 20 seconds.
  { case: 'lease-20', step: 1, change: { timeout: 3 } },
]

/** Cases that read the revision and the IDs after a restore in their first step. By default, ours bumps the revision. */
export const keepingHistory: readonly string[] = ['etcdutl-04', 'snapshot-05']

/** The combinations of client and server that are compared with the recording. */
export type Pair = 'our etcdctl, our etcd' | 'our etcdctl, real etcd' | 'real etcdctl, our etcd'

/** Steps whose output may differ from the recording of etcd 3.4.23, and why. See also `golden-additions.ts`. */
export const expectedDifferences: readonly {
  /** `CASE step N`, or `CASE` for all of its steps. */
  readonly steps: readonly string[]
  /** Default: all. */
  readonly pairs?: readonly Pair[]
  readonly reason: string
}[] = [
  {
    steps: ['v2-http-58-statistics-of-three-members step 0'],
    reason: 'the ids of members depend on the ports, and here they are names, which are compared',
  },
  {
    steps: ['v2-general-06-tls-options step 1'],
    pairs: ['real etcdctl, our etcd'],
    reason:
      'a certificate that is refused is told after the handshake, in a header that our etcdctl knows (docs/reference/differences.md)',
  },
  {
    steps: [
      'v2-backup-02-with-v3-data-and-missing-folders step 3',
      'v2-backup-02-with-v3-data-and-missing-folders step 4',
    ],
    pairs: ['real etcdctl, our etcd'],
    reason: 'the database of a data directory of ours is no bbolt file',
  },
  {
    steps: ['v2-cluster-health-02-three step 0', 'v2-member-05-one-of-three-is-down step 3'],
    reason: 'members are told in the order of their ids, which depend on the ports',
  },
  {
    steps: ['v2-http-59-version-and-health step 1'],
    pairs: ['our etcdctl, our etcd', 'real etcdctl, our etcd'],
    reason: '/health gives a reason from 3.5 on',
  },
  {
    steps: [
      'alarm-01-no-alarm step 1',
      'alarm-01-no-alarm step 2',
      'alarm-01-no-alarm step 3',
      'alarm-02-out-of-space step 4',
      'alarm-02-out-of-space step 5',
    ],
    pairs: ['our etcdctl, our etcd', 'real etcdctl, our etcd'],
    reason: 'an answer about alarms has a header from 3.5 on; without it the etcdctl of 3.4 panics',
  },
  {
    steps: [
      'auth-08-leases-under-auth step 4',
      'auth-08-leases-under-auth step 5',
      'auth-08-leases-under-auth step 8',
      'auth-08-leases-under-auth step 9',
      'role-03-grant-badly step 8',
    ],
    pairs: ['our etcdctl, our etcd', 'real etcdctl, our etcd'],
    reason:
      'newer releases protect leases, and refuse a permission for an empty range (docs/reference/differences.md)',
  },
  {
    steps: ['role-08-root-role step 2', 'role-08-root-role step 4'],
    pairs: ['our etcdctl, our etcd', 'real etcdctl, our etcd'],
    reason: 'newer releases list the permission that the root role has on all keys',
  },
  {
    steps: ['lease-05-revoke-in-every-format step 3'],
    reason: 'its error text holds ids of cluster and member, which depend on the ports',
  },
  {
    steps: [
      'endpoint-12-subcommand-unknown-extra-arguments',
      'etcdutl-03-snapshot-status-of-what-is-no-snapshot step 4',
      'etcdutl-09-defragment-with-bad-arguments step 2',
      'kv-08-put-with-wrong-argument-counts step 1',
      'kv-19-get-with-options-that-exclude-each-other step 5',
      'lease-19-subcommand-missing-or-unknown step 0',
      'lease-19-subcommand-missing-or-unknown step 2',
      'role-03-grant-badly step 5',
      'snapshot-10-subcommand-unknown step 0',
      'txn-12-bad-operations step 4',
      'user-09-subcommand-unknown step 0',
      'user-09-subcommand-unknown step 1',
      'v2-cluster-health-01-one-and-its-failures step 2',
      'v2-ls-02-other-formats-and-bad-flags step 5',
      'v2-mkdir-02-time-to-live-and-bad-arguments step 2',
      'v2-mkdir-02-time-to-live-and-bad-arguments step 4',
    ],
    pairs: ['our etcdctl, our etcd', 'our etcdctl, real etcd'],
    reason:
      'etcdctl drops a surplus argument or an unknown subcommand, and succeeds (docs/reference/differences.md)',
  },
  {
    steps: ['etcd-15-gateway-and-grpc-proxy step 2'],
    reason: 'etcd prints the help for an unknown subcommand, and succeeds (docs/reference/differences.md)',
  },
  {
    steps: ['txn-10-quotes-and-escapes step 2'],
    pairs: ['our etcdctl, our etcd', 'our etcdctl, real etcd'],
    reason: 'etcdctl cut single-quoted words short until 3.5.28',
  },
  {
    steps: ['alarm-02-out-of-space step 8', 'endpoint-06-status-of-three-members step 3'],
    pairs: ['our etcdctl, our etcd', 'our etcdctl, real etcd'],
    reason: 'endpoint status -w fields printed RaftTerm twice until 3.6.15',
  },
  {
    steps: ['alarm-02-out-of-space step 9'],
    pairs: ['our etcdctl, our etcd', 'our etcdctl, real etcd'],
    reason: 'the etcdctl of 3.4 calls an endpoint healthy in spite of an alarm',
  },
  {
    steps: ['role-08-root-role step 2'],
    pairs: ['our etcdctl, real etcd'],
    reason: 'later releases show that the role root may read and write every key',
  },
  {
    steps: ['kv-27-count-only'],
    pairs: ['our etcdctl, our etcd', 'our etcdctl, real etcd'],
    reason: 'get --count-only came with the etcdctl of 3.5',
  },
  {
    steps: ['defrag-04-a-data-directory step 1'],
    pairs: ['our etcdctl, real etcd', 'real etcdctl, our etcd'],
    reason: 'each etcdctl defragments the databases of its own project: ours are no bbolt files',
  },
  {
    steps: ['snapshot-06-restore-with-bad-arguments step 3'],
    pairs: ['our etcdctl, our etcd', 'our etcdctl, real etcd'],
    reason: 'the text is that of 3.5, which accepts an empty folder',
  },
  {
    steps: [
      'snapshot-08-restore-a-damaged-snapshot step 1',
      'snapshot-08-restore-a-damaged-snapshot step 3',
      'etcdutl-06-restore-a-damaged-snapshot step 1',
      'etcdutl-06-restore-a-damaged-snapshot step 3',
    ],
    reason: 'our snapshots are smaller than the part that the case keeps; our tools refuse a damaged page',
  },
  {
    steps: ['snapshot-09-restore-a-copied-database-file step 3'],
    pairs: ['real etcdctl, our etcd'],
    reason: 'the database of a data directory of ours is no bbolt file',
  },
  {
    steps: [
      'etcdutl-01-version-no-command-unknown-command-and-flags step 2',
      'etcdutl-01-version-no-command-unknown-command-and-flags step 4',
      'etcdutl-01-version-no-command-unknown-command-and-flags step 5',
      'etcdutl-03-snapshot-status-of-what-is-no-snapshot step 4',
      'etcdutl-03-snapshot-status-of-what-is-no-snapshot step 5',
      'etcdutl-09-defragment-with-bad-arguments step 0',
      'etcdutl-05-restore-with-bad-arguments',
    ],
    reason: 'the etcdutl of 3.5.9 has fewer commands and flags',
  },
  {
    steps: ['etcdutl-02-snapshot-status-in-every-format'],
    pairs: ['our etcdctl, real etcd'],
    reason: 'the recording is of 3.5, whose databases have two more rows than those of 3.4',
  },
]
