// What our etcdctl prints beyond the output of etcdctl 3.4, because 3.7 does. The comparisons with 3.4 remove these
// additions instead of excusing the command, and so show that everything else has kept its place.
// `ctl-endpoint.test.ts` compares the additions with 3.7.

interface Output {
  readonly stdout: string
  readonly stderr: string
}

const additions: readonly {
  readonly command: readonly string[]
  readonly reason: string
  readonly patterns: readonly RegExp[]
  /** Where 3.4 prints the matches. Default: nowhere */
  readonly formerly?: 'stderr'
}[] = [
  {
    command: ['endpoint', 'status'],
    reason: 'the storage version, the size in use, the quota and the downgrade came with 3.6',
    patterns: [
      /, [\d.]*, [\d.]+ \w?B, -?\d+%, [\d.]+ \w?B, [\d.]*, (?:true|false)$/gm,
      lastColumns(6),
      /^"(?:StorageVersion|DBSizeInUse|DBSizeQuota|DowngradeTargetVersion|DowngradeEnabled)" : .*\n/gm,
      /,"(?:storageVersion":"[\d.]+"|dbSizeQuota":\d+|downgradeInfo":\{[^}]*\})/g,
    ],
  },
  {
    command: ['endpoint', 'hashkv'],
    reason: 'the hashed revision came with 3.6',
    patterns: [/(?<=, \d+), -?\d+$/gm, lastColumns(1), /^"HashRevision" : .*\n/gm, /,"hash_revision":-?\d+/g],
  },
  {
    command: ['endpoint', 'health'],
    reason: 'healthy endpoints are reported on standard output from 3.5 on',
    patterns: [/^\S+ is healthy: .*\n/gm],
    formerly: 'stderr',
  },
  {
    command: ['snapshot', 'save'],
    reason: 'the version of a snapshot came with 3.6',
    patterns: [/^Server version .*\n/gm],
  },
  { command: ['defrag'], reason: 'later releases print the duration', patterns: [/\. took \S+$/gm] },
  {
    command: ['watch'],
    reason: 'later releases have this field',
    patterns: [/,"CancelReason":".*"(?=\}$)/gm],
  },
]

/** Matches the last `count` columns in each line of a table. */
function lastColumns(count: number): RegExp {
  return new RegExp(`(?<=^\\|.*)(?: [^|\\n]* \\|){${count}}$|(?<=^\\+.*\\+)(?:-+\\+){${count}}$`, 'gm')
}

/** The output of our etcdctl for `args`, as 3.4 would print it. */
export function withoutAdditions(args: readonly string[], { stdout, stderr }: Output): Output {
  const addition = additions.find(({ command }) => command.every((word) => args.includes(word)))
  for (const pattern of addition?.patterns ?? []) {
    if (addition?.formerly === 'stderr') stderr = (stdout.match(pattern) ?? []).join('') + stderr
    stdout = stdout.replaceAll(pattern, '')
  }
  return { stdout, stderr }
}
