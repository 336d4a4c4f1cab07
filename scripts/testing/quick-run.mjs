// Selects the files of a plain `npm test`, which must finish within five minutes on two CPUs, the first build included.

/** Path prefixes of the files that only run in CI, with `--all`, or when named. */
const leftOut = [
  // These mostly need external programs.
  'tests/src/certificates/',
  'tests/src/clients/',
  'tests/src/console/',
  'tests/src/ctl/golden',
  'tests/src/mixed/',
  // These start the most processes, or move the most data.
  'packages/ctl/src/backups/backup-model',
  'scripts/src/surface/',
  'tests/src/corruption/',
  'tests/src/ctl/ctl-backup',
  'tests/src/ctl/kept-backups',
  'tests/src/ctl/recover',
  'tests/src/deployment/',
  'tests/src/etcd/watch',
  'tests/src/etcd/writes',
  'tests/src/features/',
  'tests/src/growth/',
  'tests/src/hostile/',
  'tests/src/package/',
  'tests/src/releases/',
  'tests/src/requests/heap-limits',
  'tests/src/v2/v2-slow',
  'tests/src/watch/client-watch',
  'tests/src/watch/watch-proxy',
]

/** @param source path of a test's source file, relative to the repository's root */
export const isInQuickRun = (source) => !leftOut.some((prefix) => source.startsWith(prefix))
