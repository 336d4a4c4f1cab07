/** A backup's endpoints may belong to several clusters, for example if the old one is still running after a restore. */
import { systemClock } from '@etcd-ts/platform'
import { logLine } from '../connection/environment.ts'
import { type KeepOptions, type Keeping, RETRY_MS } from './keeping.ts'

/** A response came from a cluster other than the one being backed up. */
export class OtherClusterError extends Error {
  override readonly name = 'OtherClusterError'
}

/** @param from the header of a response @throws OtherClusterError */
export function checkCluster({ clusterId }: Keeping, from: { readonly clusterId: bigint } | undefined): void {
  if (from?.clusterId !== clusterId) throw new OtherClusterError()
}

/** Returns an error message if the endpoints belong to more than one cluster that has a leader. */
export async function severalClusters({
  client,
  timeoutMs,
  signal,
}: KeepOptions): Promise<string | undefined> {
  const statuses = await Promise.allSettled(
    client.endpoints.map((endpoint) => client.maintenance.status(endpoint, { timeoutMs, signal })),
  )
  const endpointsOf = new Map<bigint, string[]>()
  for (const [i, status] of statuses.entries()) {
    if (status.status === 'rejected' || status.value.leader === 0n) continue
    const id = status.value.header?.clusterId ?? 0n
    endpointsOf.set(id, [...(endpointsOf.get(id) ?? []), client.endpoints[i]!])
  }
  if (endpointsOf.size < 2) return undefined
  const clusters = [...endpointsOf].map(([id, endpoints]) => `${id.toString(16)} at ${endpoints.join(',')}`)
  return `the endpoints belong to several clusters (${clusters.join('; ')}): stop all but one, or correct --endpoints`
}

/**
 * Waits while several clusters respond, because only an operator knows which is the right one. @returns whether it
 * waited
 */
export async function untilOneCluster(options: KeepOptions): Promise<boolean> {
  for (let hasWaited = false; ; hasWaited = true) {
    const error = await severalClusters(options)
    options.signal.throwIfAborted()
    if (error === undefined) return hasWaited
    logLine(options.io, 'error', 'the backup is paused', { error })
    await systemClock.sleep(RETRY_MS, options.signal)
  }
}
