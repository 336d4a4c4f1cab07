import {
  type InitialCluster,
  type Member,
  memberNamed,
  newMembers,
  parseInitialCluster,
  parseUrlList,
  restoreSnapshot,
  systemResolver,
  verifyNew,
} from '@etcd-ts/data-dir'
import { systemClock } from '@etcd-ts/platform'
import { pointInTimeFlags, withSource } from '../backups/backup-directory.ts'
import type { Invocation } from '../cli/command.ts'
import type { FlagSet, FlagSpec } from '../cli/flags.ts'
import { ExitCode, ExitError, badArguments } from '../process/exit.ts'
import { fileErrorText } from '../process/file-error.ts'
import type { Io } from '../process/io.ts'
import { warnOfLaterEntries } from './later-entries.ts'
import { inputFlags, inputName, streamedInput } from './snapshot-input.ts'
import { loggerOf } from '../connection/logger.ts'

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
    usage: 'add this amount to the latest revision, so that clients never see the revision decrease',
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

/**
 * Implements `snapshot restore` for both etcdctl and etcdutl.
 *
 * @throws ExitError
 */
export async function restoreFromFile(invocation: Invocation): Promise<void> {
  const { flags, io } = invocation
  const snapshot = inputName(invocation)
  const bumpRevision = Number(flags.integer('bump-revision'))
  if (bumpRevision > 0 !== flags.bool('mark-compacted')) {
    throw badArguments('--mark-compacted required if --revision-bump > 0')
  }
  const name = flags.text('name')
  const dataDir = flags.text('data-dir')
  try {
    const members = await membersOf(flags, io)
    await warnOfLaterEntries(snapshot, io)
    const options = {
      content: streamedInput(snapshot, invocation),
      dataDir: dataDir === '' ? `${name}.etcd` : dataDir,
      walDir: flags.text('wal-dir'),
      memberId: memberNamed(name, members).id,
      members,
      skipHashCheck: flags.bool('skip-hash-check'),
      bumpRevision,
      logger: loggerOf(io),
    }
    await withSource(snapshot, flags, options.logger, (source) => restoreSnapshot({ ...options, ...source }))
    if (!flags.changed('initial-cluster-token'))
      options.logger.warn(
        'the cluster may have its old ID with a lower term, which clients such as Patroni reject as stale',
        { advice: 'restore all members with one new --initial-cluster-token, or restart those clients' },
      )
  } catch (error) {
    if (error instanceof ExitError) throw error
    throw new ExitError(ExitCode.Error, fileErrorText(error), { cause: error })
  }
}

/** As in etcd's tools, the error does not name the flag. */
function clusterOf(text: string): InitialCluster {
  try {
    return parseInitialCluster(text)
  } catch (error) {
    throw error instanceof Error && error.cause !== undefined ? error.cause : error
  }
}

async function membersOf(flags: FlagSet, io: Io): Promise<readonly Member[]> {
  const name = flags.text('name')
  const advertisePeerUrls = parseUrlList(flags.text('initial-advertise-peer-urls'))
  const cluster = clusterOf(flags.text('initial-cluster'))
  const ports = { clock: systemClock, logger: loggerOf(io), resolver: systemResolver }
  await verifyNew({ name, advertisePeerUrls }, cluster, ports)
  return newMembers(cluster, flags.text('initial-cluster-token'))
}
