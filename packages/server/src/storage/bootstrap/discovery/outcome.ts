/** Discovery failures, with etcd's messages. */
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

/** A permanent discovery failure, which is not retried. */
export class DiscoveryError extends Error {
  override readonly name = 'DiscoveryError'
  readonly reason: DiscoveryReason

  constructor(reason: DiscoveryReason, options?: ErrorOptions) {
    super(discoveryReasons[reason], options)
    this.reason = reason
  }
}

import { parseInitialCluster } from '../../../common/config/index.ts'

/**
 * Builds the initial cluster from the members' registrations.
 *
 * @param values `NAME=URL,…` for each member
 * @param reason the error to report for an invalid registration
 * @returns the members in the format of `--initial-cluster`
 * @throws DiscoveryError if a registration is invalid or two members have the same name
 */
export function clusterOf(values: readonly string[], reason: 'invalidUrl' | 'invalidPeerUrl'): string {
  const text = values.join(',')
  let names: number
  try {
    names = parseInitialCluster(text).size
  } catch (error) {
    throw new DiscoveryError(reason, { cause: error })
  }
  if (names !== values.length) throw new DiscoveryError('duplicateName')
  return text
}
