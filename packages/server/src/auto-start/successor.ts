/** Decides what becomes of a member whose identity was removed, or whose cluster was replaced. */
import { hexId } from '@etcd-ts/api'
import { SKIPPED_REVISIONS } from '@etcd-ts/data-dir'
import { hasListed, listedIn } from '../bootstrap/identity.ts'
import { type Running, isRunning, isWantedBy, look } from '../bootstrap/survey.ts'
import type { ServerConfig } from '../config/index.ts'
import type { Member } from '../member/member.ts'
import { digestOf, wasToldToLeave } from '../membership/wanted.ts'
import { WANTED_HEADER, tokenDigestOf } from '../peer/endpoints.ts'
import type { Replacement } from './volume.ts'

const CHECK_MS = 2000

/** Why an open member gives up its identity: it may join under a new one, or another cluster has replaced its own. */
export type Departure = 'wanted' | 'replaced'

/** Asks the listed members about a member that was removed. @returns undefined if it stays out */
export async function afterRemoval(member: Member): Promise<Departure | undefined> {
  const { config, logger } = member.parts
  const listed = [...listedIn(config)].flatMap(([name, urls]) => (name === config.name ? [] : [urls]))
  const running = await ask(member, listed, `${digestOf(config.name)} ${hexId(member.id)}`)
  const own = running.filter(({ clusterId }) => clusterId === member.cluster.id)
  // A start without its volume has left another identity in its place.
  const informed = own.filter(
    ({ members }) => members.length > 0 && members.every(({ id }) => id !== member.id),
  )
  if (isWantedBy(own) === true || hasPlaceFor(config, informed)) return 'wanted'
  const other = running.find((each) => !own.includes(each))
  const departure = other && (await askOtherClusters(member, listed, true))
  if (departure !== undefined) return departure
  if (other === undefined)
    logger.warn('this member stays out of the cluster', { advice: adviceToReturn(config) })
  else
    logger.warn('listed members run another cluster; to join it, move the data directory away', {
      'remote-cluster-id': hexId(other.clusterId),
    })
  return undefined
}

/**
 * A member that was absent from a restore has no peer left to tell it so. It asks the listed members that it is not connected to.
 *
 * @returns undefined when the member stops
 */
export async function untilReplaced(member: Member): Promise<Departure | undefined> {
  const { config, cluster, transport, clock, tasks } = member.parts
  const listed = [...listedIn(config)].filter(([name]) => name !== config.name)
  do {
    const connected = cluster.members().filter(({ id }) => transport.activeSinceMs(id) !== undefined)
    const absent = listed.flatMap(([name, urls]) =>
      connected.some((each) => each.name === name) ? [] : [urls],
    )
    const departure = await askOtherClusters(member, absent, wasToldToLeave(cluster.v2, config.name))
    if (departure !== undefined) return departure
  } while (await clock.sleep(CHECK_MS, tasks.signal))
  return undefined
}

/** @param hasLeft whether no cluster needs its data. It then also joins one that has no record of a restore */
async function askOtherClusters(
  member: Member,
  peers: readonly (readonly string[])[],
  hasLeft: boolean,
): Promise<Departure | undefined> {
  const { config, cluster } = member.parts
  const others: Running[] = []
  for (const each of await ask(member, peers, digestOf(config.name))) {
    const isOther = each.clusterId !== cluster.id && each.tokenDigest === tokenDigestOf(config)
    if (isOther && (await hasListed(each.members, listedIn(config)))) others.push(each)
  }
  if (others.some(({ replacedIds }) => replacedIds.includes(cluster.id))) return 'replaced'
  return hasLeft && isWantedBy(others) === true ? 'wanted' : undefined
}

async function ask(
  { parts }: Member,
  peers: readonly (readonly string[])[],
  about: string,
): Promise<Running[]> {
  const asked = peers.map((urls) => look(parts.peerHttp, urls, { [WANTED_HEADER]: about }))
  return (await Promise.all(asked)).filter(isRunning)
}

/**
 * A cluster with another id need not be the restored one: a member that has lost its volume may have founded it, or have been
 * restored alone.
 *
 * @throws Error that says what to do, unless a member with data of the replaced cluster may join `running`
 */
export function checkSuccessor(
  config: ServerConfig,
  { clusterId, source, mayBeUnrecorded }: Replacement,
  running: readonly Running[],
  hasLeft: boolean,
): void {
  const [old, isWanted] = [hexId(clusterId), isWantedBy(running) === true]
  if (running.every((each) => each.clusterId === clusterId)) {
    if (source === undefined)
      throw new Error(`a restore has replaced the cluster ${old}, and no listed member runs the new one`)
    throw new Error(
      `this member has given up the cluster ${old} for a restore; to finish that, restart all members with ` +
        `--restore-from=${source} --replace-cluster=${old}` +
        (running.length > 0
          ? '; to keep that cluster instead, if it has a quorum, move this data directory away'
          : ''),
    )
  }
  const isSuccessor = running.some(
    ({ replacedIds, revision }) =>
      replacedIds.includes(clusterId) || (mayBeUnrecorded && revision >= SKIPPED_REVISIONS),
  )
  if (!isSuccessor && !(hasLeft && isWanted))
    throw new Error(
      `other listed members run the cluster ${hexId(running[0]!.clusterId)}, which is not a restore of ` +
        `${old}; to restore, move their data directories away, or else move this member's`,
    )
  // A snapshot does not say who has left, and a member that was down at the time does not know.
  if (source === undefined && !isWanted && !hasPlaceFor(config, running))
    throw new Error(
      `a restore has replaced the cluster ${old} without this member; ${adviceToReturn(config)}`,
    )
}

function hasPlaceFor({ advertisePeerUrls }: ServerConfig, running: readonly Running[]): boolean {
  const hasUrl = ({ members }: Running): boolean =>
    members.some(({ peerUrls }) => advertisePeerUrls.some(({ text }) => peerUrls.includes(text)))
  return running.length > 0 && running.every(hasUrl)
}

function adviceToReturn({ name }: ServerConfig): string {
  return `to have it back, run "etcdctl member leave --undo ${name}", or move its data directory away if that is not supported`
}
