/** Joins a running cluster with the requests that an operator would make. Each step may be repeated after a failure. */
import { etcdserverpb, hexId } from '@etcd-ts/api'
import type { NewLog } from '@etcd-ts/data-dir'
import { messageOf } from '@etcd-ts/platform'
import { describe } from '../../storage/bootstrap/identity.ts'
import { type Running, isRunning, isWantedBy, look } from '../../storage/bootstrap/survey.ts'
import { silentLogger } from '../../common/log/index.ts'
import { compatibilityOf } from '../../consensus/membership/cluster-compatibility.ts'
import { type Contact, RECOVER_ADVICE } from './membership-client.ts'
import type { Newcomer, Survey } from './newcomer.ts'

const { MemberAdd, MemberRemove } = etcdserverpb.ClusterService
const VERSION_TIMEOUT_MS = 2000

/** Returns the responses of the members that have data. @throws Error if they are not of one cluster */
export function runningIn(survey: Survey): Running[] {
  const running = [...survey.values()].filter(isRunning)
  if (running.every(({ clusterId }) => clusterId === running[0]!.clusterId)) return running
  const ids = [...survey].flatMap(([name, each]) =>
    isRunning(each) ? `${name} in ${hexId(each.clusterId)}` : [],
  )
  throw new Error(`the listed members are in different clusters: ${ids.join(', ')}`)
}

/** Has the cluster add this member as a learner. Only the response to that request proves that an id is unused. */
export async function join(newcomer: Newcomer, survey: Survey): Promise<NewLog> {
  const contact = await removeOldIdentity(newcomer, survey)
  const { member } = await contact.call(MemberAdd, { peerURLs: [...newcomer.peerUrls], isLearner: true })
  return { memberId: member!.ID, clusterId: contact.clusterId, members: [] }
}

/**
 * Removes the member whose place this one takes, if there is one.
 *
 * @returns a member that has a quorum
 * @throws Error that says why that cannot be done now
 */
export async function removeOldIdentity(newcomer: Newcomer, survey: Survey): Promise<Contact> {
  const { peerHttp, logger } = newcomer.ports
  const running = runningIn(survey)
  if (running.length === 0) {
    const causes = [...survey].map(([name, each]) =>
      each.state === 'unknown' ? `; ${name}: ${each.error}` : '',
    )
    throw new Error(
      `a cluster exists, but no member in --initial-cluster responds with its data; ${RECOVER_ADVICE}${causes.join('')}`,
    )
  }
  if (isWantedBy(running) === false)
    throw new Error(
      `this member was told to leave; to have it back, run "etcdctl member leave --undo ${newcomer.name}"`,
    )
  const { clusterId } = running[0]!
  const isOwn = (urls: readonly string[]): boolean => urls.some((url) => newcomer.peerUrls.includes(url))
  const known = new Map(running.flatMap(({ members }) => members.map((member) => [member.id, member])))
  const others = [...known.values()].filter(({ peerUrls }) => !isOwn(peerUrls))
  // A member asks for the password before it says which cluster it is in.
  const sightings = await Promise.all(others.map(({ peerUrls }) => look(peerHttp, peerUrls)))
  const present = others.filter((_, at) => isRunning(sightings[at]!) && sightings[at].clusterId === clusterId)
  if (present.length === 0)
    throw new Error(
      `no member responds at the peer URL that the cluster has stored (${describe(others)}); if those have changed, run "etcdctl member update"`,
    )
  const contact = await newcomer.membership.contact(clusterId, present).catch((cause: unknown) => {
    const added = [...known.values()].find(
      (each) => each.name === '' && !each.isLearner && isOwn(each.peerUrls),
    )
    if (added === undefined) throw cause
    // The quorum may need this very voter, which then cannot be removed.
    throw new Error(
      `member ${hexId(added.id)} was added with this peer URL; if it has never run, start it once with --initial-cluster-state=existing; otherwise: ${messageOf(cause)}`,
      { cause },
    )
  })
  const question = { peerHttp, logger: silentLogger, requestTimeoutMs: VERSION_TIMEOUT_MS }
  const version = await compatibilityOf(0n, present, question)
  if (version !== 'compatible') throw new Error(`the cluster version is ${version}`)
  for (const old of contact.members.filter(
    ({ name, peerURLs }) => name === newcomer.name || isOwn(peerURLs),
  )) {
    await checkGone(newcomer, old, contact)
    await contact.call(MemberRemove, { ID: old.ID })
    logger.warn('removed the earlier identity of this member, whose data is lost', {
      'member-id': hexId(old.ID),
    })
  }
  return contact
}

/** Silence proves nothing. A member is gone if this process has its peer URL, and no peer is connected to it. */
async function checkGone(newcomer: Newcomer, old: etcdserverpb.Member, { members }: Contact): Promise<void> {
  const id = hexId(old.ID)
  const sightings = await Promise.all(members.map(({ peerURLs }) => look(newcomer.ports.peerHttp, peerURLs)))
  if (!newcomer.isSelf(sightings[members.indexOf(old)]!)) {
    throw new Error(
      `member ${id} at ${old.peerURLs.join()} has this member's name; choose another --name, or run "etcdctl member remove ${id}"`,
    )
  }
  if (sightings.filter(isRunning).some(({ connected }) => connected.includes(old.ID)))
    throw new Error(`member ${id} has this member's peer URL, and is still connected to the cluster`)
}
