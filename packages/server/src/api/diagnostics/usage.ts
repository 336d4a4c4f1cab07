import { compareBytes, etcdts } from '@etcd-ts/api'
import type { AuthStore } from '@etcd-ts/auth'
import { prefixEnd } from '@etcd-ts/client'
import { UsageTally } from '@etcd-ts/client/usage-tally'
import type { Method, ResponseBudget, UnaryCall } from '@etcd-ts/grpc'
import type { KeyRange, MvccStore } from '@etcd-ts/mvcc'
import { type Scheduler, type Task, latin1 } from '@etcd-ts/platform'
import type { Requesters } from '../../state-machine/auth/requesters.ts'
import type { LimitLog } from '../../common/log/index.ts'
import { type HeaderSource, fullHeader } from '../rpc/header.ts'
import { onBehalfOf, unaryAsync } from '../rpc/respond.ts'
import { type ReadableQuotasParts, readableQuotas } from './readable-quotas.ts'

export interface UsageParts extends HeaderSource, ReadableQuotasParts {
  readonly store: Pick<MvccStore, 'revision' | 'sizesInSteps'>
  readonly authStore: Pick<AuthStore, 'readableParts' | 'checkRead'>
  readonly requesters: Pick<Requesters, 'of'>
  readonly scheduler: Scheduler
  readonly responseBudget: Pick<ResponseBudget, 'isTight'>
  readonly limitLog: LimitLog
}

/** Each scan holds its rows in memory and delays compactions. Those that finish inline do not count. */
const SCANS_MAX = 16
const QUOTAS_MAX = 5000
const FIRST_KEY = Uint8Array.of(0)

/** Sums the sizes in the key index, over the parts of the prefix that the caller may read. */
export function usageMethod(parts: UsageParts): [path: string, method: Method] {
  const { store, authStore, requesters, scheduler, responseBudget } = parts
  let scans = 0

  async function run<Result>(task: Task<Result>, call: UnaryCall): Promise<Result> {
    const done = scheduler.runInline(task)
    if (done !== undefined) return done.value
    // Throwing into the task releases its pin.
    if (scans >= SCANS_MAX) task.throw(parts.limitLog.exceeded('concurrent usage scans', SCANS_MAX))
    scans++
    try {
      return await scheduler.run(task, onBehalfOf(call))
    } finally {
      scans--
    }
  }

  return unaryAsync(etcdts.DiagnosticsService.Usage, async (request, call) => {
    if (responseBudget.isTight && !call.reader.isReading)
      throw parts.limitLog.exceeded('concurrent usage scans')
    const { prefix } = request
    const whole = { key: prefix.length > 0 ? prefix : FIRST_KEY, rangeEnd: prefixEnd(prefix) }
    const ranges = authStore.readableParts(requesters.of(call), whole.key, whole.rangeEnd)
    const asked = latin1(prefix)
    const account = request.sharedOnly ? `${asked}*/` : undefined
    const { revision, sink } = await run(
      store.sizesInSteps(
        ranges,
        () => new UsageTally(request),
        request.compactRevision || undefined,
        account,
      ),
      call,
    )
    // A snapshot restarts the scan at a later revision, at which a permission may have been revoked.
    const requester = requesters.of(call)
    for (const { key, rangeEnd } of ranges) authStore.checkRead(requester, key, rangeEnd)
    const restricted = !ranges.some((range) => isSame(range, whole))
    const overlaps = (start: string): boolean => start.startsWith(asked) || asked.startsWith(start)
    const quotas = readableQuotas(parts, requester, QUOTAS_MAX, overlaps)
    return { ...sink.finish(), header: fullHeader(parts, revision), restricted, quotas }
  })
}

function isSame(a: KeyRange, b: KeyRange): boolean {
  return compareBytes(a.key, b.key) === 0 && compareBytes(a.rangeEnd, b.rangeEnd) === 0
}
