import { addressOf } from './member-facts.ts'

/** The only member that advertises `endpoint`. A URL that several advertise, such as that of a load balancer, has no owner. */
export function ownerOf<Member extends Advertiser>(
  members: readonly Member[],
  endpoint: string,
): Member | undefined {
  const advertisers = advertisersOf(members, endpoint)
  return advertisers.length === 1 ? advertisers[0] : undefined
}

export function advertisersOf<Member extends Advertiser>(
  members: readonly Member[],
  endpoint: string,
): Member[] {
  return members.filter(({ clientUrls }) => clientUrls.some((url) => addressOf(url) === addressOf(endpoint)))
}

interface Advertiser {
  readonly clientUrls: readonly string[]
}
