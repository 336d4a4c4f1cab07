/** The flags of `snapshot restore` and `snapshot status`. Help and completion need them on systems that cannot load LMDB, too. */
import type { FlagSpec } from '../cli/flags.ts'

const inputFlags: readonly FlagSpec[] = [
  {
    name: 'skip-hash-check',
    type: 'bool',
    usage: 'accept a file without a checksum, such as a database copied from a data directory',
  },
  {
    name: 'stdin',
    type: 'bool',
    newer: true,
    usage: 'read the snapshot from standard input instead of a file',
  },
]

/** The flags of `snapshot restore` for point-in-time recovery. */
const pointInTimeFlags: readonly FlagSpec[] = [
  {
    name: 'rev',
    type: 'int64',
    newer: true,
    usage: 'revision to restore from a continuous backup (`snapshot save --every`); default: the latest',
  },
  {
    name: 'time',
    type: 'string',
    newer: true,
    usage: 'point in time to restore from a continuous backup, such as 2026-12-20T04:15:00Z',
  },
]

/** The flags of `snapshot restore` in both etcdctl and etcdutl. */
export const restoreFlags: readonly FlagSpec[] = [
  ...pointInTimeFlags,
  { name: 'data-dir', type: 'string', usage: 'data directory to create (default: NAME.etcd)' },
  { name: 'wal-dir', type: 'string', usage: 'WAL directory to create, if separate' },
  {
    name: 'initial-cluster',
    type: 'string',
    default: 'default=http://localhost:2380',
    usage: 'all members of the new cluster, as NAME=PEER_URL,...',
  },
  {
    name: 'initial-cluster-token',
    type: 'string',
    default: 'etcd-cluster',
    usage: 'token that distinguishes the new cluster from others; choose a new one for each restore',
  },
  {
    name: 'initial-advertise-peer-urls',
    type: 'string',
    default: 'http://localhost:2380',
    usage: "this member's peer URLs",
  },
  { name: 'name', type: 'string', default: 'default', usage: "this member's name" },
  ...inputFlags,
  {
    name: 'bump-revision',
    type: 'uint',
    newer: true,
    usage:
      'add this amount to the latest revision; 0 keeps the history (default: an automatic bump with --mark-compacted, so that no revision is reused)',
  },
  {
    name: 'mark-compacted',
    type: 'bool',
    newer: true,
    usage: 'mark all earlier revisions as compacted, which cancels stale watches (requires --bump-revision)',
  },
  {
    name: 'initial-memory-map-size',
    type: 'uint',
    newer: true,
    usage: 'accepted for compatibility; the memory map grows automatically',
  },
]

export const statusFlags: readonly FlagSpec[] = inputFlags.map((flag) => ({ ...flag, newer: true }))
