/**
 * `snapshot restore` and `snapshot status` for a continuous backup, the directory that `snapshot save --every`
 * writes.
 */
import { statSync } from 'node:fs'
import { quote } from '@etcd-ts/api'
import {
  Backups,
  type RestoreOptions,
  type RestoreTarget,
  directoryStore,
  replayChanges,
} from '@etcd-ts/data-dir'
import type { FlagSet, FlagSpec } from '../cli/flags.ts'
import { type Format, display } from '../output/display.ts'
import { fieldLine } from '../output/fields.ts'
import { table } from '../output/table.ts'
import { badArguments } from '../process/exit.ts'
import type { Io } from '../process/io.ts'

const RESTORE_ATTEMPTS_MAX = 10
const RFC_3339 = /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?(Z|[+-]\d\d:\d\d)$/i

/** The flags of `snapshot restore` for point-in-time recovery. */
export const pointInTimeFlags: readonly FlagSpec[] = [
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

function isDirectory(path: string): boolean {
  return statSync(path, { throwIfNoEntry: false })?.isDirectory() === true
}

type Source = Pick<RestoreOptions, 'snapshot' | 'prepare'>

/**
 * Calls `restore` with a snapshot file, or with the point of a continuous backup that the flags select.
 *
 * @param restore may be retried, so it must leave nothing behind on failure
 * @throws ExitError for invalid flags; Error if the backup does not cover that point
 */
export async function withSource(
  path: string,
  flags: FlagSet,
  logger: RestoreOptions['logger'],
  restore: (source: Source) => Promise<void>,
): Promise<void> {
  const revision = flags.changed('rev') ? Number(flags.integer('rev')) : undefined
  const timeMs = flags.changed('time') ? parseTime(flags.text('time')) : undefined
  if (revision !== undefined && timeMs !== undefined)
    throw badArguments('--rev and --time are mutually exclusive')
  if (!isDirectory(path)) {
    if (revision === undefined && timeMs === undefined) return restore({ snapshot: path })
    throw badArguments('--rev and --time require a directory written by `snapshot save --every`')
  }
  for (let attempt = 1; ; attempt++) {
    const backups = await Backups.open(directoryStore(path))
    try {
      return await restore(await findSource(backups, { revision, timeMs }, logger))
    } catch (error) {
      // A running backup may remove old files at any time. It removes snapshots before their change files.
      const present = await backups.store.list()
      const removed = backups.snapshots.map(({ name }) => name).filter((name) => !present.includes(name))
      if (removed.length === 0 || attempt === RESTORE_ATTEMPTS_MAX) throw error
      logger.warn('old backups were removed during the restore; starting again', { removed })
    }
  }
}

async function findSource(
  backups: Backups,
  { revision, timeMs }: RestoreTarget,
  logger: RestoreOptions['logger'],
): Promise<Source> {
  const point = await backups.find({ revision, timeMs })
  logger.info('found backup', { revision: point.revision, time: new Date(point.timeMs).toISOString() })
  const last = revision === undefined && timeMs === undefined ? await backups.lastChange() : undefined
  if (last !== undefined && last.revision > point.revision) {
    logger.warn('later changes cannot be restored, because some before them are missing or corrupt', {
      'first-missing-revision': point.revision + 1,
      'last-saved-revision': last.revision,
    })
  }
  return {
    snapshot: await backups.store.fetch(point.snapshot.name),
    prepare: point.hasChanges ? (copy) => replayChanges(copy, backups, point, logger) : undefined,
  }
}

function parseTime(text: string): number {
  const timeMs = RFC_3339.test(text) ? Date.parse(text) : Number.NaN
  if (Number.isNaN(timeMs))
    throw badArguments(`--time ${quote(text)} is not a time like 2026-12-20T04:15:00Z`)
  return timeMs
}

/**
 * Prints the restorable range of a continuous backup and the age of its recovery point. @throws Error if nothing is
 * restorable
 */
export async function printBackupStatus(path: string, format: Format, io: Io): Promise<void> {
  const backups = await Backups.open(directoryStore(path))
  const { revision, timeMs } = await backups.find()
  const [first] = backups.snapshots
  const secondsAtRisk = Math.max(0, Date.now() - timeMs) / 1000
  const time = new Date(timeMs).toISOString()
  const firstRevision = first!.revision
  const firstTime = new Date(first!.timeMs).toISOString()
  const snapshots = backups.snapshots.length
  const count = snapshots === 1 ? '1 snapshot' : `${snapshots} snapshots`
  const facts = { secondsAtRisk, revision, time, firstRevision, firstTime, snapshots }
  display(io, format, {
    simple: () =>
      `${secondsAtRisk} seconds of changes would be lost now\n` +
      `revision ${firstRevision} (${firstTime}) to ${revision} (${time}) in ${count} and the changes since\n`,
    table: () =>
      table(
        ['seconds at risk', 'revision', 'time', 'first revision', 'first time', 'snapshots'],
        [
          [
            String(secondsAtRisk),
            String(revision),
            time,
            String(firstRevision),
            firstTime,
            String(snapshots),
          ],
        ],
      ),
    json: () => `${JSON.stringify(facts)}\n`,
    fields: () =>
      fieldLine('SecondsAtRisk', secondsAtRisk) +
      fieldLine('Revision', revision) +
      fieldLine('Time', time) +
      fieldLine('FirstRevision', firstRevision) +
      fieldLine('FirstTime', firstTime) +
      fieldLine('Snapshots', snapshots),
  })
}
