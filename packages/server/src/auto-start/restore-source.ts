/** What one member can contribute to `--restore-from`. */
import { hexId } from '@etcd-ts/api'
import {
  type DataPaths,
  type LogPosition,
  SKIPPED_REVISIONS,
  bootstrapMemberId,
  formatOf,
  planRecovery,
  recoverCluster,
  restoreSnapshot,
  salvageLog,
  surveyDirectory,
} from '@etcd-ts/data-dir'
import { messageOf } from '@etcd-ts/platform'
import { FROM_MEMBERS, type ServerConfig } from '../config/index.ts'
import { applyLog } from '../member/apply-log.ts'
import type { AutoPorts } from './auto-ports.ts'

export interface RestoreSource {
  /** How far its state reaches. Undefined while it has none. */
  position(): LogPosition | undefined
  /** Creates the data directory of a cluster with a new id, and with this member as its only one. */
  restore(dataDir: string): Promise<void>
}

/** Whether the WAL is of the cluster that `--replace-cluster` names. Nothing else is ever replaced. */
export function isReplaced(config: ServerConfig, paths: DataPaths, { disk, logger }: AutoPorts): boolean {
  if (config.restoreFrom === '') return false
  try {
    const { clusterId } = salvageLog(disk, paths, Infinity, () => undefined)
    if (clusterId === config.replaceCluster) return true
    logger.info('nothing to restore: --replace-cluster does not name the cluster of this member', {
      'cluster-id': hexId(clusterId),
    })
  } catch {
    // The start deals with a WAL that is missing or unreadable.
  }
  return false
}

export async function openSource(
  config: ServerConfig,
  paths: DataPaths,
  { disk, random, logger }: AutoPorts,
  hasOldData: boolean,
): Promise<RestoreSource | undefined> {
  const { name, restoreFrom: snapshot } = config
  const peerUrls = config.advertisePeerUrls.map(({ text }) => text)
  if (snapshot !== FROM_MEMBERS) {
    const id = bootstrapMemberId(peerUrls, Buffer.from(random.bytes(16)).toString('hex'))
    return {
      position: () => (disk.stat(snapshot)?.kind === 'file' ? { term: 0, index: 0 } : undefined),
      restore(dataDir) {
        const format = formatOf(snapshot)
        return restoreSnapshot({
          snapshot,
          format,
          dataDir,
          walDir: '',
          memberId: id,
          members: [{ id, name, peerUrls, isLearner: false, clientUrls: [] }],
          // A copy of a member's database has checksums instead.
          skipHashCheck: format === 'etcd-ts',
          bumpRevision: SKIPPED_REVISIONS,
          logger,
        })
      },
    }
  }
  if (!hasOldData) return undefined
  try {
    const survey = await surveyDirectory(paths, { isLocked: true })
    const plan = planRecovery([survey])
    logger.info('this member has data to recover', { ...plan.last, faults: survey.faults })
    return {
      position: () => plan.last,
      restore: (dataDir) =>
        recoverCluster({ plan, dataDir, name, peerUrls, others: [], applyLog, logger, isLocked: true }),
    }
  } catch (error) {
    logger.error("this member's data cannot be recovered", { error: messageOf(error) })
    return undefined
  }
}
