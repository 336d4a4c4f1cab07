import { etcdserverpb } from '@etcd-ts/api'
import type { BackendError } from '@etcd-ts/backend'
import { describeCorruption } from '@etcd-ts/data-dir'
import { type Clock, messageOf } from '@etcd-ts/platform'
import type { Logger } from '../../common/log/index.ts'
import type { Cluster } from '../../consensus/membership/cluster.ts'
import type { Counters } from '../../common/metrics/index.ts'
import type { Proposer } from '../../consensus/raft/proposer.ts'
import type { Tasks } from '../../consensus/raft/tasks.ts'
import type { RowRepair } from './row-repair.ts'
import { mayHaveState } from './state-request.ts'
import { markPermanent } from '../../api/rpc/corruption-status.ts'

const { ACTIVATE } = etcdserverpb.AlarmAction
const { CORRUPT } = etcdserverpb.AlarmType
const LOGGED_PLACES_MAX = 100

export const RESTORE_ADVICE =
  'no other member has a copy: keep the data directory, and restore a backup (docs/operations/recovery.md)'

export interface CorruptionReportsParts {
  readonly memberId: bigint
  readonly cluster: Pick<Cluster, 'othersThan'>
  readonly proposer: Pick<Proposer, 'alarm'>
  readonly alarms: { list(type: etcdserverpb.AlarmType): readonly unknown[] }
  readonly rowRepair: RowRepair
  readonly tasks: Tasks
  readonly clock: Clock
  readonly metrics: Counters
  readonly logger: Logger
}

const reported = new WeakSet<Error>()

/** Logs and counts a corruption, unless that has been done. */
export function reportCorruption(
  error: Error,
  { logger, metrics }: Pick<CorruptionReportsParts, 'logger' | 'metrics'>,
  fields: { readonly advice?: string } = {},
): void {
  if (reported.has(error)) return
  reported.add(error)
  metrics.disk.corruptions.database++
  logger.error('the database is corrupt', { error: describeCorruption(error), ...fields })
}

/**
 * Acts on corruption that the backend finds while the member runs. A member with peers stops to be repaired: at once for a
 * corrupt page, which LMDB must not write to, and in its turn for a corrupt row.
 * A single member raises the CORRUPT alarm, and goes on serving the rows that are intact: its key
 * index is in memory, so it knows which those are.
 */
export class CorruptionReports {
  readonly #parts: CorruptionReportsParts
  readonly #logged = new Set<string>()
  #isRaising = false

  constructor(parts: CorruptionReportsParts) {
    this.#parts = parts
  }

  found(error: BackendError): void {
    const { memberId, cluster, tasks, clock, rowRepair } = this.#parts
    if (tasks.isStopped) return
    if (cluster.othersThan(memberId).some(mayHaveState)) {
      // Stopping closes the file, which the caller is still reading.
      if (error.row === undefined) clock.soon(() => tasks.fail(error))
      else if (!rowRepair.isCorrupt) {
        reportCorruption(error, this.#parts)
        tasks.track(rowRepair.run(error))
      }
      return
    }
    markPermanent(error)
    clock.soon(() => void this.#raiseAlarm())
    const place = describeCorruption(error)
    if (this.#logged.has(place) || this.#logged.size === LOGGED_PLACES_MAX) return
    this.#logged.add(place)
    reportCorruption(error, this.#parts, { advice: RESTORE_ADVICE })
  }

  async #raiseAlarm(): Promise<void> {
    const { memberId, alarms, proposer, logger } = this.#parts
    if (this.#isRaising || alarms.list(CORRUPT).length > 0) return
    this.#isRaising = true
    try {
      await proposer.alarm({ action: ACTIVATE, memberID: memberId, alarm: CORRUPT })
    } catch (error) {
      logger.warn('failed to raise alarm', { alarm: 'CORRUPT', error: messageOf(error) })
    } finally {
      this.#isRaising = false
    }
  }
}
