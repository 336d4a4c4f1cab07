/** The variables that a program under test inherits. The others are left out, because `ETCD_*` would configure it. */
export function cleanEnvironment(): Record<string, string> {
  const { PATH = '', TEST_POISON_BUFFERS, LMDB_PREBUILD } = process.env
  return {
    PATH,
    ...(TEST_POISON_BUFFERS !== undefined && { TEST_POISON_BUFFERS }),
    ...(LMDB_PREBUILD !== undefined && { LMDB_PREBUILD }),
  }
}
