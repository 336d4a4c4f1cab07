/** What a request for a vote says about its cause. */
import type { Message } from './messages.ts'

/** The leader has asked for it: the vote is given even while that leader is alive. */
export const leaderHandsOver = contextOf('CampaignTransfer')
/** The requester knows that the leader's process has ended. Members of etcd take no notice. */
export const leaderIsGone = contextOf('CampaignLeaderGone')

export function hasContext({ context }: Message, expected: Uint8Array): boolean {
  return context?.length === expected.length && expected.every((byte, at) => byte === context[at])
}

function contextOf(text: string): Uint8Array {
  return Uint8Array.from(text, (letter) => letter.charCodeAt(0))
}
