import { LostLogError, corruptionIn } from '@etcd-ts/data-dir'
import { WalError } from '@etcd-ts/wal'
import { type ServerConfig, parseInitialCluster } from '../../common/config/index.ts'
import type { Failure, Phase } from './phase.ts'

/** What the locked data directory holds. */
export interface Volume {
  readonly hasLog: boolean
  /** Whether the database is in etcd's format. */
  readonly isEtcd: boolean
  /** Whether a change of identity is due, or was begun and not finished. */
  readonly isUnsettled: boolean
}

export type StartFlags = Pick<ServerConfig, 'initialClusterState' | 'initialCluster' | 'forceNewCluster'>

/**
 * Decides what a member that is not open does next.
 *
 * @param failed the error that has ended the previous phase, if any
 */
export function planStart(
  volume: Volume,
  flags: StartFlags,
  failed?: Failure & { readonly in: Phase['is'] },
): Phase {
  const isAuto = flags.initialClusterState === 'auto'
  if (failed === undefined) {
    if (isAuto && (!volume.hasLog || volume.isUnsettled)) return { is: 'identifying' }
    return volume.hasLog
      ? { is: 'opening', from: volume.isEtcd ? 'takeover' : 'restart' }
      : { is: 'bootstrapping' }
  }
  const cause = failed.error
  if (corruptionIn(cause) !== undefined && volume.hasLog && !volume.isEtcd && failed.in !== 'repairing')
    return { is: 'repairing', cause }
  const mayRejoin = isAuto && !flags.forceNewCluster && failed.in !== 'retiring' && failed.in !== 'draining'
  if (mayRejoin && isLostLog(cause) && parseInitialCluster(flags.initialCluster).size > 1)
    return { is: 'retiring', cause }
  return { is: 'stopped', failure: failed }
}

function isLostLog(error: unknown): boolean {
  if (error instanceof LostLogError) return true
  return error instanceof WalError && error.reason !== 'failed' && error.reason !== 'misuse'
}
