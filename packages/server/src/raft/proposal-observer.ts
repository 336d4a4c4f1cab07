import { decodeProposal } from '@etcd-ts/api'
import type { Clock } from '@etcd-ts/platform'
import { type Counters, operationName } from '../metrics/index.ts'
import { ProposalField } from './entry-codec.ts'
import type { ProposalObserver } from './proposals.ts'

/** Entries of the v2 API and membership changes begin with their id, which is field 1. */
const ID_TAG = 0x08

/** The names of the usual requests, by their field in an entry. */
const names = new Map<number, string>(
  Object.entries(ProposalField).map(([name, field]) => [field, name.charAt(0).toUpperCase() + name.slice(1)]),
)

/**
 * Counts the proposals that fail, and times those of API 3. As in etcd, a proposal has succeeded if its caller gets the result of
 * applying it, even if that is an error.
 */
export function proposalObserver(parts: {
  readonly clock: Clock
  readonly requestTimeoutMs: number
  readonly metrics: Counters
}): ProposalObserver {
  const { clock, requestTimeoutMs, metrics } = parts
  return ({ entry, deadlineMs, ended }, isApplied) => {
    const success = isApplied && !ended
    if (!success) metrics.server.proposalsFailed++
    const type = typeOf(entry!)
    if (type === undefined) return
    metrics.requests.ofType(type).observe(success, clock.monotonicMs() - (deadlineMs - requestTimeoutMs))
  }
}

function typeOf(entry: Uint8Array): string | undefined {
  const tag = entry[0]!
  if (tag === ID_TAG) return undefined
  const name = names.get(tag >> 3)
  if (name !== undefined) return name
  const proposal = decodeProposal(entry)
  return proposal.kind === 'v2' ? undefined : operationName(proposal.request)
}
