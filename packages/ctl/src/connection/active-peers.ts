/**
 * Whether a member's `/metrics` show that it has no connection to the member `hexId`. Where all members advertise one URL, such as
 * `http://0.0.0.0:2379`, only one of them can be reached, and this is what distinguishes a stopped member from a running one.
 *
 * @param metrics any other text, such as an error page, is no evidence and gives false
 */
export function isDisconnected(metrics: string, hexId: string): boolean {
  if (!/^etcd_server_id\{/m.test(metrics)) return false
  // The ID may be in either label: behind a load balancer, the page may be the member's own.
  const active = metrics.match(/^etcd_network_active_peers\{.*\} [1-9]/gm) ?? []
  return !active.some((series) => series.includes(`"${hexId}"`))
}
