import { hexId } from '@etcd-ts/api'
import {
  type Member,
  type ResolvePorts,
  type Resolver,
  UrlComparer,
  checkDuplicates,
  clusterIdOf,
  memberNamed,
  newMembers,
  systemResolver,
  verifyExisting,
  verifyNew,
} from '@etcd-ts/data-dir'
import { type Clock, type Disk, messageOf } from '@etcd-ts/platform'
import {
  ConfigError,
  type EndpointUrl,
  type InitialCluster,
  type ServerConfig,
  formatInitialCluster,
  parseInitialCluster,
  parseUrl,
} from '../../common/config/index.ts'
import type { Logger } from '../../common/log/index.ts'
import type { PeerHttp } from '../../consensus/membership/peer-http.ts'
import { DiscoveryError } from './discovery/outcome.ts'
import { clusterFromRecords } from './discovery/srv.ts'
import { joinByV2Token } from './discovery/v2-discovery.ts'
import { joinByV3Token } from './discovery/v3-discovery.ts'
import { compatibilityOf } from '../../consensus/membership/cluster-compatibility.ts'
import { PeerUnavailable, type RemoteCluster, fetchMembers } from './remote-cluster.ts'
import { during } from './start-failure.ts'

export interface Start {
  /** The log starts with a configuration change for each member (`new`), or is replicated from the leader (`join`). */
  readonly kind: 'new' | 'join'
  readonly memberId: bigint
  readonly clusterId: bigint
  /** All members, sorted by ID. When joining, they are as the running cluster reports them. */
  readonly members: readonly Member[]
}

export interface StartPorts {
  readonly clock: Clock
  readonly logger: Logger
  readonly peerHttp: PeerHttp
  /** Default: the system's resolver. */
  readonly resolver?: Resolver
  /** For reading the TLS files of a discovery service. */
  readonly disk: Pick<Disk, 'readFile'>
  /** Serves the peer URLs, whose requests would otherwise be queued. */
  readonly servePeers?: (handle: () => false) => void
  /** Aborts the wait for a cluster that is still starting. */
  readonly stopSignal?: AbortSignal | undefined
}

/** Timeout for probing whether the cluster already exists. Without a response, it is taken to be new. */
const NEW_CLUSTER_MS = 1_000
const EXISTING_CLUSTER_MS = 10_000
/** How long a joining member waits for a cluster that is still starting. */
const STARTING_CLUSTER_MS = 30_000
const RETRY_MS = 250

/** Determines a new member's ID and cluster. @throws ConfigError or Error, with etcd's message */
export async function decideStart(config: ServerConfig, ports: StartPorts): Promise<Start> {
  const joins = config.initialClusterState === 'existing'
  // Members that start together query each other, and the leader queries them all before it decides the cluster
  // version. Each queued request would hold up its sender for a whole timeout.
  ports.servePeers?.(() => false)
  return during(joins ? 'join' : 'newCluster', async () => {
    const { cluster, token } = await configuredCluster(config, ports)
    return joins ? joinExisting(config, cluster, ports) : startNew(config, cluster, token, ports)
  })
}

interface Configured {
  readonly cluster: InitialCluster
  /** The cluster token, which is hashed into the member IDs. */
  readonly token: string
}

/** The initial cluster from the flags or from DNS. With token discovery, it contains only this member. */
async function configuredCluster(config: ServerConfig, ports: StartPorts): Promise<Configured> {
  const { name, advertisePeerUrls, discovery, initialClusterToken } = config
  const alone = new Map([[name, advertisePeerUrls]])
  if (discovery.url !== '') return { cluster: alone, token: discovery.url }
  if (discovery.v3.endpoints.length > 0) return { cluster: alone, token: discovery.v3.token }
  const text =
    discovery.srvDomain === ''
      ? config.initialCluster
      : await during('discovery', () =>
          clusterFromRecords(config, ports.resolver ?? systemResolver, ports.logger),
        )
  return { cluster: parseInitialCluster(text), token: initialClusterToken }
}

/** Registers with the discovery service and returns the complete initial cluster. */
async function discoverCluster(
  config: ServerConfig,
  cluster: InitialCluster,
  memberId: bigint,
  ports: StartPorts,
): Promise<InitialCluster> {
  const { clock, logger, disk } = ports
  const { url, httpProxy, v3 } = config.discovery
  const self = formatInitialCluster(cluster)
  let text: string
  try {
    text =
      url === ''
        ? await joinByV3Token({ registry: v3, memberId, self, clock, logger, disk })
        : await joinByV2Token({ url, httpProxy, memberId, self, clock, logger })
  } catch (error) {
    explainDiscovery(error, config, logger)
    throw new ConfigError(`failed to join discovery cluster (${messageOf(error)})`, { cause: error })
  }
  const found = parseInitialCluster(text)
  checkDuplicates('discovery cluster', found)
  return found
}

function explainDiscovery(error: unknown, config: ServerConfig, logger: Logger): void {
  const { url, v3 } = config.discovery
  const fields = { 'discovery-token': url === '' ? v3.token : url, error: messageOf(error) }
  const reason = error instanceof DiscoveryError ? error.reason : undefined
  if (reason === 'duplicateId') {
    const member = { name: config.name, 'data-dir': config.dataDir, ...fields }
    logger.warn('member has been registered with discovery service', member)
    logger.warn('but could not find valid cluster configuration', { 'data-dir': config.dataDir })
    logger.warn('its data directory is empty: set --data-dir to the directory of its earlier start')
    logger.warn('check data dir if previous bootstrap succeeded')
    logger.warn('or use a new discovery token if previous bootstrap failed')
    return
  }
  if (reason === 'duplicateName') {
    logger.warn('member with duplicated name has already been registered', fields)
    logger.warn('cURL the discovery token URL for details')
  } else logger.warn('failed to bootstrap; discovery token was already used', fields)
  logger.warn('do not reuse discovery token; generate a new one to bootstrap a cluster')
}

async function startNew(
  config: ServerConfig,
  cluster: InitialCluster,
  token: string,
  ports: StartPorts,
): Promise<Start> {
  await verifyNew(config, cluster, resolvePorts(ports))
  const members = newMembers(cluster, token)
  const self = memberNamed(config.name, members)
  const known = await findRunning(otherUrls(cluster, config.name), ports)
  if (known !== undefined) rejectIfBootstrapped(self.id, known)
  if (!usesToken(config)) return startOf(self, members)
  const found = await during('discovery', () => discoverCluster(config, cluster, self.id, ports))
  return startOf(self, newMembers(found, token))
}

/**
 * Asks one peer after the other, as etcd does. A starting member of etcd is silent, which gives the next peer more time to recognize
 * a member with a wiped disk. Ours responds with 503, so the time that this saves is added to the next timeout.
 */
async function findRunning(
  urls: readonly string[],
  { peerHttp, clock }: StartPorts,
): Promise<RemoteCluster | undefined> {
  let savedUntilMs = 0
  for (const url of urls) {
    const deadlineMs = Math.max(savedUntilMs, clock.monotonicMs()) + NEW_CLUSTER_MS
    try {
      return await fetchMembers(peerHttp, [url], Math.round(deadlineMs - clock.monotonicMs()))
    } catch (error) {
      if (error instanceof PeerUnavailable) savedUntilMs = deadlineMs
    }
  }
  return undefined // no response: the cluster is new
}

function usesToken({ discovery }: ServerConfig): boolean {
  return discovery.url !== '' || discovery.v3.endpoints.length > 0
}

function resolvePorts({ clock, logger, resolver = systemResolver }: StartPorts): ResolvePorts {
  return { clock, logger, resolver }
}

function startOf(self: Member, members: readonly Member[]): Start {
  return { kind: 'new', memberId: self.id, clusterId: clusterIdOf(members.map(({ id }) => id)), members }
}

/** A member that has published client URLs once had a WAL. With an empty one, it could vote twice in a term. */
function rejectIfBootstrapped(id: bigint, { members }: RemoteCluster): void {
  const known = members.find((member) => member.id === id)
  if (known !== undefined && known.clientUrls.length > 0) {
    throw new ConfigError(`member ${hexId(id)} has already been bootstrapped`)
  }
}

async function joinExisting(
  config: ServerConfig,
  cluster: InitialCluster,
  ports: StartPorts,
): Promise<Start> {
  const { peerHttp, clock, logger, stopSignal } = ports
  verifyExisting(config, cluster)
  if (usesToken(config)) {
    throw new ConfigError('discovery URL should not be set when joining existing initial cluster')
  }
  const urls = otherUrls(cluster, config.name)
  // After `etcdutl recover`, the only voter may not be listening yet. With etcd's own flags, this fails as in etcd.
  let mayRetry = config.becomeVoter
  const deadlineMs = clock.monotonicMs() + (mayRetry ? STARTING_CLUSTER_MS : EXISTING_CLUSTER_MS)
  let running: RemoteCluster | undefined
  while (running === undefined) {
    try {
      running = await fetchMembers(peerHttp, urls, EXISTING_CLUSTER_MS, logger)
    } catch (error) {
      // A starting member of etcd would have kept the request waiting until it could respond.
      mayRetry ||= error instanceof PeerUnavailable
      if (mayRetry && clock.monotonicMs() < deadlineMs && (await clock.sleep(RETRY_MS, stopSignal))) continue
      throw new ConfigError(`cannot fetch cluster info from peer urls: ${messageOf(error)}`, { cause: error })
    }
  }
  const self = await findSelf(config.name, cluster, running, resolvePorts(ports))
  rejectIfBootstrapped(self.id, running)
  const question = { peerHttp, logger, requestTimeoutMs: EXISTING_CLUSTER_MS }
  // A restored cluster decides its version once it has a quorum, which may need this member. The decision takes account of
  // this member's release, and a member stops rather than apply a version that it does not support.
  if ((await compatibilityOf(self.id, running.members, question)) === 'incompatible')
    throw new ConfigError('incompatible with current running cluster')
  return { kind: 'join', memberId: self.id, clusterId: running.clusterId, members: running.members }
}

/** Matches running members to `--initial-cluster` by peer URLs. @throws ConfigError if any has no match */
async function findSelf(
  name: string,
  cluster: InitialCluster,
  running: RemoteCluster,
  ports: ResolvePorts,
): Promise<Member> {
  const mismatch = (reason: string): ConfigError =>
    new ConfigError(`error validating peerURLs ${describeCluster(running)}: ${reason}`)
  if (running.members.length !== cluster.size) throw mismatch('member count is unequal')
  const names = new Map<bigint, string>()
  const left = new Map(cluster)
  const pair = (member: Member, itsName: string): void => {
    names.set(member.id, itsName)
    left.delete(itsName)
  }
  // Match identical URLs first, which needs no DNS lookup.
  for (const member of running.members) {
    const same = [...left].find(([, urls]) => isSameText(member.peerUrls, urls))
    if (same !== undefined) pair(member, same[0])
  }
  const comparer = new UrlComparer(ports)
  for (const member of running.members.filter(({ id }) => !names.has(id))) {
    let difference: string | undefined
    for (const [itsName, urls] of left) {
      difference = await differenceTo(member, urls, comparer)
      if (difference !== undefined) continue
      pair(member, itsName)
      break
    }
    if (!names.has(member.id)) {
      const shown = `${hexId(member.id)}, [${member.peerUrls.join(' ')}]`
      const last = difference ?? '<nil>'
      throw mismatch(`PeerURLs: no match found for existing member (${shown}), last resolver error (${last})`)
    }
  }
  return memberNamed(
    name,
    running.members.map((member) => ({ ...member, name: names.get(member.id) ?? '' })),
  )
}

function isSameText(texts: readonly string[], urls: readonly EndpointUrl[]): boolean {
  return texts.length === urls.length && urls.every((url) => texts.includes(url.text))
}

async function differenceTo(
  member: Member,
  urls: readonly EndpointUrl[],
  comparer: UrlComparer,
): Promise<string | undefined> {
  let itsUrls: readonly EndpointUrl[]
  try {
    itsUrls = member.peerUrls.map((url) => parseUrl(url))
  } catch (error) {
    return messageOf(error)
  }
  return comparer.difference(itsUrls, urls)
}

/** Formats a cluster as etcd does in this error message. */
function describeCluster({ clusterId, members }: RemoteCluster): string {
  const shown = members.map(
    ({ id, peerUrls, isLearner, name, clientUrls }) =>
      `&{ID:${hexId(id)} RaftAttributes:{PeerURLs:[${peerUrls.join(' ')}] IsLearner:${isLearner}} ` +
      `Attributes:{Name:${name} ClientURLs:[${clientUrls.join(' ')}]}}`,
  )
  return `{ClusterID:${hexId(clusterId)} Members:[${shown.join(' ')}] RemovedMemberIDs:[]}`
}

function otherUrls(cluster: InitialCluster, name: string): string[] {
  return [...cluster]
    .flatMap(([itsName, urls]) => (itsName === name ? [] : urls.map((url) => url.text)))
    .sort()
}
