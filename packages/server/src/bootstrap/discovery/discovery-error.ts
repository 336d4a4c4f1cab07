/** Reasons for a failed discovery, with etcd's texts. */
const discoveryReasons = {
  badEndpoint: 'discovery: bad discovery endpoint',
  badSizeKey: 'discovery: size key is bad',
  sizeNotFound: 'discovery: size key not found',
  duplicateId: 'discovery: found duplicate id',
  duplicateName: 'discovery: found duplicate name',
  fullCluster: 'discovery: cluster is full',
  invalidUrl: 'discovery: invalid URL',
  invalidPeerUrl: 'discovery: invalid peer URL',
} as const
export type DiscoveryReason = keyof typeof discoveryReasons

/** A final answer of the discovery service: a retry is useless. */
export class DiscoveryError extends Error {
  override readonly name = 'DiscoveryError'
  readonly reason: DiscoveryReason

  constructor(reason: DiscoveryReason, options?: ErrorOptions) {
    super(discoveryReasons[reason], options)
    this.reason = reason
  }
}
