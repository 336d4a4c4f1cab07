/** What one member can contribute to `--restore-from`. */
import { createHash } from 'node:crypto'
import { etcdserverpb, hexId } from '@etcd-ts/api'
import {
  type DataPaths,
  bootstrapMemberId,
  formatOf,
  planRecovery,
  recoverCluster,
  replacedIdsIn,
  restoreSnapshot,
  salvageLog,
  surveyDirectory,
  surveyRevision,
} from '@etcd-ts/data-dir'
import { type Disk, messageOf } from '@etcd-ts/platform'
import { Wal } from '@etcd-ts/wal'
import { replayCluster } from '../../storage/bootstrap/replay-cluster.ts'
import { FROM_MEMBERS, type ServerConfig } from '../../common/config/index.ts'
import { applyLog } from '../apply-log.ts'
import { wasToldToLeave } from '../../consensus/membership/wanted.ts'
import type { AutoPorts, RestoreSource } from './auto-ports.ts'

const FINGERPRINT_BYTES = 128 * 1024

/** Whether the WAL is of the cluster that `--replace-cluster` names. Nothing else is ever replaced. */
export function isReplaced(config: ServerConfig, paths: DataPaths, { disk, logger }: AutoPorts): boolean {
  if (config.restoreFrom === '') return false
  // A recovery would pass over a member without its `.snap` file, although that may have the latest writes.
  const clusterId = storedClusterId(paths, disk, { needsSnap: config.restoreFrom === FROM_MEMBERS })
  // The start deals with a WAL that is missing or unreadable.
  if (clusterId === undefined) return false
  if (clusterId === config.replaceCluster) return true
  logger.info('nothing to restore: --replace-cluster does not name the cluster of this member', {
    'cluster-id': hexId(clusterId),
  })
  return false
}

/** A member that cannot open its data is the one most in need of a restore, and `--replace-cluster` takes the ID from its log. */
export function logClusterId(paths: DataPaths, { disk, logger }: AutoPorts): void {
  const clusterId = storedClusterId(paths, disk, { needsSnap: false })
  if (clusterId !== undefined)
    logger.info('found the cluster ID of the data that failed to open', { 'cluster-id': hexId(clusterId) })
}

/** @returns undefined if the WAL is missing or unreadable */
function storedClusterId(
  paths: DataPaths,
  disk: Disk,
  { needsSnap }: { readonly needsSnap: boolean },
): bigint | undefined {
  try {
    return salvageLog(disk, paths, Infinity, () => undefined).clusterId
  } catch {
    if (needsSnap) return undefined
  }
  try {
    const point = Wal.snapshotsIn(disk, paths.wal).at(-1)
    return point && etcdserverpb.Metadata.decode(Wal.read(disk, paths.wal, point).metadata).ClusterID
  } catch {
    return undefined
  }
}

/** What the log says about the past of this member and its cluster. */
export function pastOf(
  name: string,
  paths: DataPaths,
  disk: Disk,
): { hasLeft: boolean; replacedIds: bigint[] } {
  try {
    const log = salvageLog(disk, paths, Infinity, () => undefined)
    const { v2, cluster } = replayCluster(log, { members: [], removed: [], version: undefined })
    return {
      hasLeft: wasToldToLeave(v2, name) || cluster.removed.includes(log.memberId),
      replacedIds: replacedIdsIn(v2),
    }
  } catch {
    return { hasLeft: false, replacedIds: [] } // a restore must work without a log
  }
}

export async function openSource(
  config: ServerConfig,
  paths: DataPaths,
  { disk, random, logger }: AutoPorts,
  hasOldData: boolean,
): Promise<RestoreSource | undefined> {
  const { name, restoreFrom: snapshot } = config
  const peerUrls = config.advertisePeerUrls.map(({ text }) => text)
  if (hasOldData)
    logger.info('this member has data of the cluster to replace', {
      'cluster-id': hexId(config.replaceCluster!),
    })
  if (snapshot !== FROM_MEMBERS) {
    const id = bootstrapMemberId(peerUrls, Buffer.from(random.bytes(16)).toString('hex'))
    const hasFile = (): boolean => disk.stat(snapshot)?.kind === 'file'
    return {
      oldRevision: hasOldData ? await surveyRevision(paths) : 0,
      position: () => (hasFile() ? { term: 0, index: 0 } : undefined),
      fingerprint: () => (hasFile() ? fingerprintOf(disk, snapshot) : undefined),
      restore(target) {
        const format = formatOf(snapshot)
        return restoreSnapshot({
          snapshot,
          format,
          ...target,
          walDir: '',
          memberId: id,
          members: [{ id, name, peerUrls, isLearner: false, clientUrls: [] }],
          // A copy of a member's database has checksums instead.
          skipHashCheck: format === 'etcd-ts',
          bumpRevision: 0,
          logger,
        })
      },
    }
  }
  if (!hasOldData) return undefined
  const survey = await surveyDirectory(paths, { isLocked: true })
  const oldRevision = survey.database?.revision ?? 0
  const log = survey.log && {
    memberId: hexId(survey.log.memberId),
    last: survey.log.last,
    isIntact: survey.log.isIntact,
  }
  try {
    if (survey.database?.isDiverged === true) throw new Error('a majority of the members had other data')
    const plan = planRecovery([survey])
    logger.info('this member has data to recover', { ...plan.last, faults: survey.faults })
    const corruptIds = survey.database?.corruptIds ?? []
    return {
      oldRevision,
      isCorrupt: corruptIds.length === 0 ? undefined : corruptIds.some((id) => id === survey.log?.memberId),
      log,
      voterIds: plan.voterSets.map(({ ids }) => ids.map(hexId)),
      position: () => plan.last,
      restore: (target) =>
        recoverCluster({ ...target, plan, name, peerUrls, others: [], applyLog, logger, isLocked: true }),
    }
  } catch (error) {
    logger.error("this member's data cannot be recovered", { error: messageOf(error) })
    return { oldRevision, log, position: () => undefined, restore: () => Promise.reject(error) }
  }
}

/** Hashes both ends of a file: a database begins with its meta pages, and a snapshot ends with its hash. */
function fingerprintOf(disk: Disk, path: string): string {
  try {
    const file = disk.open(path, 'read')
    try {
      const hash = createHash('sha256')
      const bytes = new Uint8Array(FINGERPRINT_BYTES)
      for (const position of [0, Math.max(0, file.size() - bytes.length)])
        hash.update(bytes.subarray(0, file.readAt(bytes, position)))
      return hash.digest('hex')
    } finally {
      file.close()
    }
  } catch {
    return 'unreadable' // the restore reports the cause
  }
}
