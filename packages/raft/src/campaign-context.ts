/** Contexts of vote requests, which tell the voter why the election was started. */
import type { Message } from './messages.ts'

/** A leadership transfer. Voters respond even though they still hear from the leader. */
export const leaderTransfer = contextOf('CampaignTransfer')
/** The candidate saw the leader's process exit. etcd members ignore this context. */
export const leaderIsGone = contextOf('CampaignLeaderGone')

export function hasContext({ context }: Message, expected: Uint8Array): boolean {
  return context?.length === expected.length && expected.every((byte, at) => byte === context[at])
}

function contextOf(text: string): Uint8Array {
  return Uint8Array.from(text, (letter) => letter.charCodeAt(0))
}
