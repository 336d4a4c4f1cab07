/** Founds a cluster. The first listed name collects an id from every member, and the others find theirs in its membership. */
import { type Member, type NewLog, clusterIdOf } from '@etcd-ts/data-dir'
import type { Running } from '../../storage/bootstrap/survey.ts'
import type { Newcomer, Survey } from './newcomer.ts'

/** @throws Error that says why this member cannot found the cluster now */
export async function found(newcomer: Newcomer, survey: Survey): Promise<NewLog> {
  const members = foundersIn(newcomer, survey)
  const [founder] = [...newcomer.listed.keys()].sort()
  if (founder !== newcomer.name) throw new Error(`${founder} is about to found the cluster`)
  // The responses of one survey are from different moments. If two agree, all members were empty between them.
  const clusterId = idOf(members)
  if (idOf(foundersIn(newcomer, await newcomer.survey(true))) !== clusterId)
    throw new Error('a member has been replaced during the founding')
  return { memberId: newcomer.foundingId!, clusterId, members }
}

/** Returns the log of a member whose offer the founder has accepted; undefined for any other. */
export function asFounder({ foundingId }: Newcomer, running: readonly Running[]): NewLog | undefined {
  const own = running.flatMap(({ members }) => members.filter(({ id }) => id === foundingId))
  // An id with client URLs has run, so the volume must have been rolled back to before that.
  if (own.length === 0 || own.some(({ clientUrls }) => clientUrls.length > 0)) return undefined
  // With the first entries, the founders can elect a leader without the first of them. If the membership has changed
  // since, there has been a leader, and a majority has those entries.
  const unchanged = running.find(({ clusterId, members }) => clusterId === idOf(members))
  const members = unchanged?.members.map((member) => ({ ...member, clientUrls: [] })) ?? []
  return { memberId: foundingId!, clusterId: running[0]!.clusterId, members }
}

function idOf(members: readonly Member[]): bigint {
  return clusterIdOf(members.map(({ id }) => id))
}

/** @throws Error that begins with `need`, unless every listed member makes an offer */
export function foundersIn(
  { listed, settings }: Newcomer,
  survey: Survey,
  need = 'a new cluster needs all listed members to be up and empty',
): Member[] {
  const members: Member[] = []
  const problems: string[] = []
  for (const [name, sighting] of survey) {
    if (sighting.state === 'unknown') problems.push(`${name} cannot be reached (${sighting.error})`)
    else if (sighting.state === 'running') problems.push(`${name} has data`)
    else if (sighting.settings !== settings)
      problems.push(
        `${name} has another --initial-cluster or --initial-cluster-token, or other restore flags`,
      )
    else if (sighting.offer === undefined) problems.push(`${name} has not ruled out an existing cluster`)
    else if (members.some(({ id }) => id === sighting.offer)) problems.push(`${name} leads to another member`)
    else
      members.push({
        id: sighting.offer,
        name,
        peerUrls: listed.get(name)!,
        clientUrls: [],
        isLearner: false,
      })
  }
  if (problems.length > 0) throw new Error(`${need}: ${problems.join('; ')}`)
  return members.sort((a, b) => (a.id < b.id ? -1 : 1))
}
