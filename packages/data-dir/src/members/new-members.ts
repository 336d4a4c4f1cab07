import { hexId, quote } from '@etcd-ts/api'
import { ConfigError } from '../initial-cluster/config-error.ts'
import type { InitialCluster } from '../initial-cluster/initial-cluster.ts'
import { bootstrapMemberId } from './ids.ts'
import type { Member } from './member.ts'

/**
 * The members of a new cluster, by ascending id.
 *
 * @param token `--initial-cluster-token`
 * @throws ConfigError with etcd's text if two have the same id
 */
export function newMembers(cluster: InitialCluster, token: string): readonly Member[] {
  const members = [...cluster].map(([name, urls]): Member => {
    const peerUrls = urls.map((url) => url.text)
    return { id: bootstrapMemberId(peerUrls, token), peerUrls, isLearner: false, name, clientUrls: [] }
  })
  members.sort((a, b) => (a.id < b.id ? -1 : 1))
  for (const [index, { id, name, peerUrls }] of members.entries()) {
    if (id === 0n) throw new ConfigError('cannot use 0 as member id')
    if (id === members[index + 1]?.id) {
      throw new ConfigError(`member exists with identical ID ${hexId(id)} (${name}=${peerUrls.join(',')})`)
    }
  }
  return members
}

/** @throws ConfigError if no member has the name */
export function memberNamed(name: string, members: readonly Member[]): Member {
  const self = members.find((member) => member.name === name)
  if (self === undefined) throw new ConfigError(`couldn't find local name ${quote(name)} in the cluster`)
  return self
}
