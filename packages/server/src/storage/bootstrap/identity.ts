/**
 * Holds a membership against the flags of a member with `--initial-cluster-state=auto`. Addresses are reused and volumes are
 * copied, so neither the cluster that responds nor the one on the disk need be the one that the flags mean.
 */
import { isIP } from 'node:net'
import { hexId } from '@etcd-ts/api'
import { type Member, type StoredLog, systemResolver } from '@etcd-ts/data-dir'
import { ConfigError, type ServerConfig, parseInitialCluster } from '../../common/config/index.ts'
import { type PeerHttp, addressedTo } from '../../consensus/membership/peer-http.ts'
import { clusterAt } from './replay-cluster.ts'
import { type Running, isRunning, look } from './survey.ts'

/** The peer URLs in `--initial-cluster`, by name. */
export type Listed = ReadonlyMap<string, readonly string[]>

export function listedIn({ initialCluster }: Pick<ServerConfig, 'initialCluster'>): Listed {
  const cluster = [...parseInitialCluster(initialCluster)]
  return new Map(cluster.map(([name, urls]) => [name, urls.map(({ text }) => text)]))
}

/** Whether one of `members` is listed, with its name and its peer URL. Without a name, a member counts only if none has one. */
export async function hasListed(members: readonly Member[], listed: Listed): Promise<boolean> {
  const named = members.filter(({ name }) => name !== '')
  for (const { name, peerUrls } of named.length > 0 ? named : members) {
    const urls = name === '' ? [...listed.values()].flat() : (listed.get(name) ?? [])
    if (await shareUrl(urls, peerUrls)) return true
  }
  return false
}

export function describe(members: readonly Member[]): string {
  return members.map(({ name, peerUrls }) => `${name}=${peerUrls.join()}`).join(', ')
}

/**
 * Must pass before a restarted member sends anything in its stored identity. A member may move to another peer URL, as in etcd.
 *
 * @throws ConfigError if the data directory belongs to another member or cluster
 */
export async function checkIdentity(config: ServerConfig, log: StoredLog, peerHttp: PeerHttp): Promise<void> {
  if (config.initialClusterState !== 'auto' || config.forceNewCluster) return
  // As in etcd, a restart may omit the flags that begin with `--initial`.
  if (config.initialCluster === `${config.name}=http://localhost:2380`) return
  const { memberId, clusterId } = log
  const { members } = clusterAt(log, Infinity)
  const advertised = config.advertisePeerUrls.map(({ text }) => text)
  const isAdvertised = (all: readonly Member[]): Promise<boolean> =>
    shareUrl(all.find(({ id }) => id === memberId)?.peerUrls ?? [], advertised)
  if (members.length === 0 || (await isAdvertised(members))) return

  const ask = async (urls: readonly string[], headers = {}): Promise<Running | undefined> => {
    const sighting = await look(peerHttp, urls, headers)
    return isRunning(sighting) && sighting.clusterId === clusterId ? sighting : undefined
  }
  const listed = new Map([...listedIn(config)].filter(([name]) => name !== config.name))
  const own = members.find(({ id }) => id === memberId)
  const others = members.filter((member) => member !== own)
  if (others.length === 0 && listed.size === 0) return
  if (await hasListed(others, listed)) {
    if (own === undefined) return
    if (own.name === config.name && (await ask(own.peerUrls, addressedTo(memberId))) === undefined) return
  }
  // The stored membership may only be out of date.
  for (const peer of await Promise.all([...listed.values()].map((urls) => ask(urls))))
    if (await isAdvertised(peer?.members ?? [])) return
  throw new ConfigError(
    `the flags contradict the data directory: it holds member ${hexId(memberId)} of the cluster ${hexId(clusterId)} ` +
      `(${describe(members)}), but this is ${config.name}=${advertised.join()}. If the directory is a copy, make it a cluster ` +
      'of its own with "etcdutl recover" and any --wal-dir. If it was restored, restore it again with this member\'s --name, --initial-cluster ' +
      'and --initial-advertise-peer-urls. If the member has moved, start it with --initial-cluster-state=existing, and run ' +
      '"etcdctl member update"',
  )
}

async function shareUrl(some: readonly string[], others: readonly string[]): Promise<boolean> {
  if (some.some((url) => others.includes(url))) return true
  const pairs = some.flatMap((one) => others.map((other) => isAlias(one, other).catch(() => false)))
  return (await Promise.all(pairs)).includes(true)
}

/** A host may be given by its address or its short name. Unrelated names never match: a stale record gives them one address. */
async function isAlias(one: string, other: string): Promise<boolean> {
  const urls = [new URL(one), new URL(other)] as const
  if (urls[0].port !== urls[1].port) return false
  const [a = '', b = ''] = urls.map(({ hostname }) => hostname.replace(/^\[|\]$/g, '')).sort()
  if (a === b) return a !== ''
  if (isIP(a) === 0 && isIP(b) === 0 && !b.startsWith(`${a}.`)) return false
  return (await systemResolver.address(a)) === (await systemResolver.address(b))
}
