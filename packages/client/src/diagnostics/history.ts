import type { etcdts } from '@etcd-ts/api'
import type { CallOptions } from '../core/caller.ts'
import type { TransportClient } from '../core/transport-client.ts'

/** The rate and latency of one kind of operation. */
export interface Timing {
  readonly perSecond: number
  /** The median in milliseconds; undefined if there was no operation. */
  readonly p50Ms: number | undefined
  /** The 99th percentile in milliseconds; undefined if there was no operation. */
  readonly p99Ms: number | undefined
}

/** What a member did during an interval, and its state at the end. */
export interface Load {
  /** Unix time of the interval's end in milliseconds, by the member's clock. */
  readonly timeMs: number
  readonly durationMs: number
  /** All client requests except those of monitoring, such as `Status`. */
  readonly requestsPerSecond: number
  /** Ranges and read-only transactions. */
  readonly reads: Timing
  /** Puts, deletes and the other transactions. */
  readonly writes: Timing
  /** Syncs of the write-ahead log. */
  readonly syncs: Timing
  readonly watchEventsPerSecond: number
  readonly leaderChanges: number
  readonly watchers: number
  readonly laggingWatchers: number
  /** The size that counts against the quota. */
  readonly sizeBytes: number
  /** 0 if there is no quota. */
  readonly quotaBytes: number
}

/**
 * Returns a member's load during the last hour, or since its start, oldest first. The intervals are 2 s long at first
 * and 10 s later; the last one may be in progress.
 *
 * @throws RpcError with the code `Unimplemented` if the member is etcd
 */
export async function loadHistory(
  client: Pick<TransportClient, 'diagnostics'>,
  endpoint: string,
  options?: CallOptions,
): Promise<Load[]> {
  return (await client.diagnostics.history(endpoint, options)).points.map(loadOf)
}

export function perSecond(count: number, { durationMs }: Pick<Load, 'durationMs'>): number {
  // A few requests just after a member's start are no high rate.
  return (count * 1000) / Math.max(durationMs, 1000)
}

export function loadOf({ requests, reads, writes, syncs, watchEvents, ...load }: etcdts.Load): Load {
  const timing = (latency: etcdts.Latency | undefined): Timing =>
    latency === undefined || latency.count === 0
      ? { perSecond: 0, p50Ms: undefined, p99Ms: undefined }
      : {
          perSecond: perSecond(latency.count, load),
          p50Ms: latency.p50Us / 1000,
          p99Ms: latency.p99Us / 1000,
        }
  return {
    ...load,
    requestsPerSecond: perSecond(requests, load),
    reads: timing(reads),
    writes: timing(writes),
    syncs: timing(syncs),
    watchEventsPerSecond: perSecond(watchEvents, load),
  }
}
