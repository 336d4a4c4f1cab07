import type { Client } from '@etcd-ts/client'
import type { ProblemText } from './problem-text.ts'

/** The transfer has succeeded already, so its hint is worth only a short wait. */
const TIMEOUT_MS = 1000

export const MOVE_IS_TEMPORARY: ProblemText = {
  cause:
    'the new leader has a higher --leader-rank than another voter, and will transfer the leadership to it once it is healthy',
  advice: 'To keep the leadership there, restart the new leader without that flag, and repeat this command.',
}

/** Whether a voter has a lower `--leader-rank` than member `id`. False if neither `endpoint` nor that member can tell. */
export async function hasLowerRankedVoter(
  client: Client,
  endpoint: string,
  id: bigint,
  timeoutMs = TIMEOUT_MS,
): Promise<boolean> {
  const ask = async (url: string): Promise<boolean> => {
    const { members, leaderRanks } = await client.diagnostics.report(url, { timeoutMs })
    const rank = leaderRanks[members.findIndex(({ ID }) => ID === id)]
    if (rank === undefined) throw new Error('the report has no ranks')
    return members.some(({ isLearner }, at) => !isLearner && leaderRanks[at]! < rank)
  }
  // The old leader may run etcd, or a release without ranks.
  const askMember = async (): Promise<boolean> => {
    const { members } = await client.cluster.memberList({}, { timeoutMs })
    return Promise.any(members.find(({ ID }) => ID === id)?.clientURLs.map(ask) ?? [])
  }
  return ask(endpoint)
    .catch(askMember)
    .catch(() => false)
}
