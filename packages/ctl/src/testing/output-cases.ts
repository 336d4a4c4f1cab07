/**
 * The command lines that `real-output.test.ts` runs in order, on a fresh member. Words are split at spaces. `$DIR` is an
 * empty directory, `$DATA` the member's data directory, `$SELF` and `$LEARNER` are member IDs, and nothing listens at
 * `$DEAD`. `$VERSION` is the member's release. The leases `a1` and `a2` exist.
 */
export interface OutputCase {
  readonly line: string
  readonly stdin?: string
  /** For a command that keeps running: the output after which it is interrupted. */
  readonly until?: RegExp
  /** Whether the member has a NOSPACE alarm from here on. */
  readonly raisesAlarm?: true
}

function cases(...items: readonly (string | OutputCase)[]): OutputCase[] {
  return items.map((item) => (typeof item === 'string' ? { line: item } : item))
}

/** The end of one key with the value `v` or none, in each format. */
const ONE_KEY = /\}\n$|"Count" : 1\n$|\n(v|\\x76)?\n$/

/** These run in every format. */
export const ctlCases = cases(
  'put a <é>" --lease=a1',
  'put a v --prev-kv --lease=a1',
  'put b 2',
  'put c 3 --lease=ff',
  'get a',
  'get a z --limit=1',
  'get none',
  'get a --count-only',
  'get a --print-value-only',
  'get a --rev=99',
  { line: 'txn', stdin: 'value("a") = "v"\n\nget a\nput c 3\ndel b --prev-kv\n\n\n' },
  { line: 'txn -i', stdin: 'version("a") = "9"\n\n\n\n' },
  'del c d --range --prev-kv',
  'watch a --rev=3 --prev-kv -- false',
  'compaction 3 --physical',
  'watch a --rev=1',
  'defrag',
  'endpoint status',
  'endpoint hashkv',
  'endpoint health',
  'move-leader $SELF',
  'lease timetolive a1 --keys',
  'lease timetolive ff',
  'lease keep-alive a1 --once',
  'lease keep-alive ff',
  'lease revoke a2',
  'lease list',
  'lease grant 900',
  { line: 'lock mutex', until: ONE_KEY },
  { line: 'elect office v', until: ONE_KEY },
  'member list',
  'member add m2 --learner --peer-urls=$DEAD',
  'member promote $LEARNER',
  'member update $LEARNER --peer-urls=$DEAD',
  'member remove $LEARNER',
  'role add r',
  'role grant-permission r readwrite a --prefix',
  'role get r',
  'role list',
  'user add root:secret',
  { line: 'user passwd root --interactive=false', stdin: 'other\n' },
  'user grant-role root r',
  'user get root',
  'user get root --detail',
  'user list',
  'auth enable',
  'auth status --user=root:other',
  'get a',
  'auth disable --user=root:other',
  'user revoke-role root r',
  'user delete root',
  'role revoke-permission r a --prefix',
  'role delete r',
  'snapshot save $DIR/saved.db',
  'alarm disarm',
  { line: 'alarm list', raisesAlarm: true },
  'endpoint health',
  'alarm disarm',
  'downgrade validate 3.6',
  'downgrade cancel',
  'downgrade enable 3.6',
  'version',
)

/** These print the same in every format. */
export const plainCtlCases = cases(
  'put a 1',
  'check perf --prefix=a',
  'check datascale --prefix=a',
  'check perf --load=none',
  'del a b',
  'make-mirror',
  'make-mirror $DEAD --dest-prefix=a --no-dest-prefix',
  'watch -i',
  'lock mutex -- false',
  'snapshot save',
  'snapshot save $DIR/none/saved.db',
  'none',
  'get --none',
  'get a --limit=x',
  'get a -w none',
  'completion',
  'completion none',
  'user add root:secret',
  'auth enable',
  'watch a -w json',
  'watch a -w protobuf',
  'defrag',
  'snapshot save $DIR/saved.db',
  'endpoint status -w table',
  'endpoint status -w json',
  'endpoint hashkv -w json',
)

/** These run in every format, on a stopped member and its snapshot. */
export const utlCases = cases(
  'snapshot status $DIR/saved.db',
  'snapshot restore $DIR/saved.db --data-dir=$DIR/restored',
  'hashkv $DIR/saved.db',
  'version',
)

export const plainUtlCases = cases(
  'snapshot status',
  'snapshot status $DIR/none',
  'snapshot restore',
  'snapshot restore $DIR/none --data-dir=$DIR/restored',
  'hashkv',
  'hashkv $DIR/none',
  'defrag',
  'defrag --data-dir=$DIR/none',
  'defrag --data-dir=$DATA',
  'migrate',
  'migrate --data-dir=$DATA --target-version=$VERSION',
  'migrate --data-dir=$DATA --target-version=x',
  'migrate --data-dir=$DIR/none --target-version=3.6',
  'none',
  'version --none',
  'completion',
  'completion none',
)
