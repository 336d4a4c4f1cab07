/** Parses a member's metrics from the Prometheus text format. */

/** Values by series: `name`, or `name{a="b"}` for one with labels. */
export type Metrics = ReadonlyMap<string, number>

export function parseMetrics(text: string): Metrics {
  const metrics = new Map<string, number>()
  for (const [, name, value] of text.matchAll(/^(\w+(?:\{[^\n]*\})?) (\S+)/gm))
    metrics.set(name!, Number(value))
  return metrics
}

/** Whether the member is connected to each of its peers, by hexadecimal member ID. */
export function connectedPeers(metrics: Metrics): ReadonlyMap<string, boolean> {
  const peers = new Map<string, boolean>()
  for (const [name, value] of metrics) {
    const [, id] = /^etcd_network_active_peers\{.*Remote="([^"]*)"/.exec(name) ?? []
    if (id !== undefined) peers.set(id, value > 0)
  }
  return peers
}

/** Requests per second between two samples. Undefined if either sample is empty. */
export function ratesBetween(
  before: { readonly metrics: Metrics; readonly atMs: number },
  now: { readonly metrics: Metrics; readonly atMs: number },
): { readonly reads: number; readonly writes: number } | undefined {
  if (before.metrics.size === 0 || now.metrics.size === 0) return undefined
  const seconds = (now.atMs - before.atMs) / 1000
  const rise = (name: string): number =>
    Math.max(0, (now.metrics.get(name) ?? 0) - (before.metrics.get(name) ?? 0)) / seconds
  return {
    reads: rise('etcd_mvcc_range_total'),
    writes: rise('etcd_mvcc_put_total') + rise('etcd_mvcc_delete_total'),
  }
}
