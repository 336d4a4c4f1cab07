import {
  type InitialCluster,
  type Member,
  UnlistedNameError,
  firstRevisionAfter,
  firstRevisionFor,
  memberNamed,
  newMembers,
  parseInitialCluster,
  parseUrlList,
  restoreSnapshot,
  systemResolver,
  verifyNew,
} from '@etcd-ts/data-dir'
import { systemClock } from '@etcd-ts/platform'
import { withSource } from '../backups/backup-directory.ts'
import type { Invocation } from '../cli/command.ts'
import type { FlagSet } from '../cli/flags.ts'
import { ExitCode, ExitError, badArguments } from '../process/exit.ts'
import { fileErrorText } from '../process/file-error.ts'
import type { Io } from '../process/io.ts'
import { warnOfLaterEntries } from './later-entries.ts'
import { inputName, streamedInput } from './snapshot-input.ts'
import { loggerOf } from '../connection/logger.ts'

/** Members that are restored separately cannot go by the clock. */
const REPEATED =
  '; if the cluster has already been restored since this snapshot, restart the clients that cache or watch keys'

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
  const isAutomatic = !flags.changed('bump-revision') && !flags.changed('mark-compacted')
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
      firstRevision: isAutomatic ? automaticBump(members, flags.text('initial-cluster-token')) : undefined,
      logger: loggerOf(io),
    }
    await withSource(snapshot, flags, options.logger, (source) => restoreSnapshot({ ...options, ...source }))
    if (isAutomatic)
      options.logger.info(
        'bumped the revision and compacted the history, so that clients notice the restore',
        {
          advice: `to keep the history, restore all members with --bump-revision=0${members.length === 1 ? '' : REPEATED}`,
        },
      )
    // The clock gives a single member a new ID.
    if (!flags.changed('initial-cluster-token') && !(isAutomatic && members.length === 1))
      options.logger.warn(
        'the cluster may have an earlier ID with a lower term, which clients such as Patroni reject as stale, and the revisions of an earlier restore',
        { advice: 'restore all members with one new --initial-cluster-token, or restart those clients' },
      )
  } catch (error) {
    if (error instanceof ExitError) throw error
    const hint = error instanceof UnlistedNameError ? error.advice : undefined
    throw new ExitError(ExitCode.Error, fileErrorText(error), { cause: error, hint })
  }
}

/** Several members must arrive at the same revision, so only a single one can go by the clock. */
function automaticBump(members: readonly Member[], token: string): (revision: number) => number {
  return (revision) =>
    members.length === 1 ? firstRevisionAfter(revision, Date.now()) : firstRevisionFor(revision, token)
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
