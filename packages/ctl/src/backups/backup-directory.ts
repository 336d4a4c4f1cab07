/**
 * `snapshot restore` and `snapshot status` for a continuous backup, the directory that `snapshot save --every`
 * writes.
 */
import { statSync } from 'node:fs'
import { quote } from '@etcd-ts/api'
import {
  Backups,
  type RestoreOptions,
  type RestorePoint,
  type RestoreTarget,
  directoryStore,
  replayChanges,
  replayV2Changes,
} from '@etcd-ts/data-dir'
import type { FlagSet } from '../cli/flags.ts'
import { loggerOf } from '../connection/logger.ts'
import { type Format, display } from '../output/display.ts'
import { fieldLine } from '../output/fields.ts'
import { table } from '../output/table.ts'
import { badArguments } from '../process/exit.ts'
import type { Io } from '../process/io.ts'
import { warnOfFaults } from './backup-faults.ts'

const ATTEMPTS_MAX = 10
const RFC_3339 = /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?(Z|[+-]\d\d:\d\d)$/i

function isDirectory(path: string): boolean {
  return statSync(path, { throwIfNoEntry: false })?.isDirectory() === true
}

type Source = Pick<RestoreOptions, 'snapshot' | 'prepare' | 'prepareV2'> & { readonly skipHashCheck?: true }

/**
 * Calls `restore` with a snapshot file, or with the point of a continuous backup that the flags select.
 *
 * @param restore may be retried, so it must leave nothing behind on failure
 * @throws ExitError for invalid flags; Error if the backup cannot restore exactly that point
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
  await withBackups(path, { logger, skipHashCheck: flags.bool('skip-hash-check') }, async (backups) =>
    restore(await findSource(backups, { revision, timeMs }, logger)),
  )
}

/** Calls `use`, and again if it fails because a running backup has removed files. */
async function withBackups<Result>(
  path: string,
  { logger, skipHashCheck }: Pick<RestoreOptions, 'logger' | 'skipHashCheck'>,
  use: (backups: Backups) => Promise<Result>,
): Promise<Result> {
  for (let attempt = 1; ; attempt++) {
    const backups = await Backups.open(directoryStore(path), { skipHashCheck })
    try {
      return await use(backups)
    } catch (error) {
      // A running backup may remove old files at any time. It removes snapshots before their change files.
      const present = await backups.store.list()
      const removed = backups.snapshots.map(({ name }) => name).filter((name) => !present.includes(name))
      if (removed.length === 0 || attempt === ATTEMPTS_MAX) throw error
      logger.warn('old backups were removed in the meantime; starting again', { removed })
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
  warnOfFaults(backups, point.faults, logger)
  if (point.isTimeAssumed) {
    logger.warn(
      'an earlier version saved these changes; if it had fallen behind, the restored state is too early',
    )
  }
  return {
    snapshot: await backups.store.fetch(point.snapshot.name),
    // `find` has checked it, unless the flag says not to.
    skipHashCheck: true,
    prepare: point.hasChanges ? (copy) => replayChanges(copy, backups, point, logger) : undefined,
    prepareV2: (store) => replayV2Changes(store, backups, point),
  }
}

function parseTime(text: string): number {
  const timeMs = RFC_3339.test(text) ? Date.parse(text) : Number.NaN
  if (Number.isNaN(timeMs))
    throw badArguments(`--time ${quote(text)} is not a time like 2026-12-20T04:15:00Z`)
  return timeMs
}

/**
 * Prints the latest range of restorable revisions of a continuous backup, and the age of its recovery point. Warns of
 * corruption and of gaps.
 *
 * @throws Error if a restore of the latest state would fail, after printing what is restorable
 */
export async function printBackupStatus(path: string, format: Format, io: Io): Promise<void> {
  const logger = loggerOf(io)
  const { backups, latest, ranges } = await withBackups(
    path,
    { logger, skipHashCheck: false },
    async (backups) => ({
      backups,
      ranges: await backups.ranges(),
      latest: await backups.approach(),
    }),
  )
  if (latest === undefined) throw backups.shortfall(latest)
  const faults = new Map(ranges.flatMap((range) => range.faults).map((fault) => [fault.path, fault]))
  warnOfFaults(backups, [...faults.values()], logger)
  for (const { snapshot, revision } of ranges.slice(0, -1)) {
    logger.warn('a gap follows these revisions, which can still be restored', {
      'first-revision': snapshot.revision,
      'last-revision': revision,
    })
  }
  const snapshots = backups.snapshots.length - backups.corruptSnapshots.length
  printRange(ranges.at(-1)!.snapshot, latest, snapshots, format, io)
  if (!latest.isTarget) throw backups.shortfall(latest)
}

function printRange(
  first: RestorePoint['snapshot'],
  { revision, timeMs }: RestorePoint,
  snapshots: number,
  format: Format,
  io: Io,
): void {
  const secondsAtRisk = Math.max(0, Date.now() - timeMs) / 1000
  const time = new Date(timeMs).toISOString()
  const firstRevision = first.revision
  const firstTime = new Date(first.timeMs).toISOString()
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
