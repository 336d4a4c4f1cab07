import { ApiError, etcdserverpb } from '@etcd-ts/api'
import type { Backend } from '@etcd-ts/backend'
import { type Clock, memoryLimitBytes } from '@etcd-ts/platform'
import type { LimitLog, Logger } from '../../common/log/index.ts'
import type { Proposer } from '../../consensus/raft/proposer.ts'
import type { RaftLoop } from '../../consensus/raft/raft-loop.ts'
import type { Tasks } from '../../consensus/raft/tasks.ts'
import { QUOTA_REQUESTER } from './alarm-origins.ts'
import type { DiskGuard } from './disk-guard.ts'
import type { Quota } from './quota.ts'

/** Backpressure: apply waits while uncommitted backend writes take more memory than this. */
export const BACKEND_PENDING_BYTES_MAX = Math.min(256 * 1024 * 1024, memoryLimitBytes() / 8)

/** The interval of the checks on space, and the unit of their other durations. */
export const SPACE_CHECK_MS = 1000

/** A member has room again once this share of its quota is free. */
export const ROOM_SHARE = 0.05
/** It also needs room for the write that it rejected, up to this share: one huge write must not block all others. */
const ROOM_SHARE_MAX = 0.1
/** If that write would still not fit, its client has this many checks to retry, which keeps the alarm from flapping. */
const RETRY_CHECKS = 15

export interface SpaceAlarmParts {
  readonly memberId: bigint
  readonly quota: Quota
  readonly diskGuard: Pick<DiskGuard, 'checkRoom'>
  readonly backend: Pick<Backend, 'capacity'>
  readonly loop: Pick<RaftLoop, 'isStalled'>
  readonly proposer: Pick<Proposer, 'alarm'>
  readonly alarms: { isOutOfSpace(memberId: bigint): boolean }
  readonly spaceCheckMs: number
  readonly clock: Pick<Clock, 'monotonicMs'>
  readonly tasks: Tasks
  readonly logger: Logger
  readonly limitLog: LimitLog
}

/** Rejects writes that exceed this member's quota, and raises the cluster-wide NOSPACE alarm. */
export class SpaceAlarm {
  readonly #parts: SpaceAlarmParts
  #isBeingRaised = false
  /** The latest write that did not fit. */
  #exceededCost = 0
  #exceededMs = -Infinity

  constructor(parts: SpaceAlarmParts) {
    this.#parts = parts
    parts.quota.warnIfUnreachable(parts.logger)
  }

  /**
   * @throws ApiError `noSpace` beyond the quota, `tooManyRequests` if the backend has fallen behind; GrpcError if a disk
   *   is full
   */
  checkRoom(cost: number): void {
    const { quota, diskGuard, loop, limitLog } = this.#parts
    if (!quota.allows(cost)) {
      this.raise(cost)
      throw new ApiError('noSpace')
    }
    diskGuard.checkRoom(cost)
    if (loop.isStalled) throw limitLog.exceeded('writes not yet committed to the database')
  }

  /** Whether the alarm could end without coming right back. Not while a client retries a write that does not fit. */
  hasRoom(): boolean {
    const { quota, backend, clock, spaceCheckMs } = this.#parts
    const quietChecks = quota.roomBytes > this.#exceededCost ? 1 : RETRY_CHECKS
    if (clock.monotonicMs() - this.#exceededMs < quietChecks * spaceCheckMs) return false
    const limitBytes = Math.min(quota.limitBytes, backend.capacity())
    const neededBytes = Math.max(ROOM_SHARE * limitBytes, this.#exceededCost)
    return quota.roomBytes >= Math.min(neededBytes, ROOM_SHARE_MAX * limitBytes)
  }

  /** Proposes the NOSPACE alarm for a write of `cost` bytes that does not fit, unless it is active or in flight. */
  raise(cost: number): void {
    const { memberId, proposer, alarms, quota, clock, tasks, logger } = this.#parts
    this.#exceededCost = cost
    this.#exceededMs = clock.monotonicMs()
    if (this.#isBeingRaised || alarms.isOutOfSpace(memberId)) return
    this.#isBeingRaised = true
    quota.warnIfUnreachable(logger)
    const request = etcdserverpb.AlarmRequest.create({
      action: etcdserverpb.AlarmAction.ACTIVATE,
      memberID: memberId,
      alarm: etcdserverpb.AlarmType.NOSPACE,
    })
    tasks.track(
      proposer
        .alarm(request, QUOTA_REQUESTER)
        .catch((error: unknown) =>
          logger.warn('failed to raise alarm', { alarm: 'NOSPACE', error: String(error) }),
        )
        .then(() => {
          this.#isBeingRaised = false
        }),
    )
  }
}
