/** Whether the cluster would still have a quorum after a membership change, judged from one member's view. */

/** What one member knows about another, or about itself. */
export interface Presence {
  readonly id: bigint
  /** It has published its name, so it has run at least once. */
  readonly hasStarted: boolean
  /** A `new` connection is too young to be relied on. */
  readonly connection: 'none' | 'new' | 'stable'
}

export type QuorumChange =
  | { readonly kind: 'add'; readonly isLearner: boolean }
  | { readonly kind: 'promote' }
  | { readonly kind: 'remove'; readonly target: Pick<Presence, 'id' | 'connection'> }

/** Each is also the reason of the error that the client receives. */
export type QuorumRisk = 'memberNotEnoughStarted' | 'unhealthy'

/** @returns why `change` would leave `voters` without a quorum, or `undefined` if it is safe */
export function quorumRisk(voters: readonly Presence[], change: QuorumChange): QuorumRisk | undefined {
  const { started, connected } = forecast(voters, change)
  if (isMinority(started)) return 'memberNotEnoughStarted'
  return isMinority(connected) ? 'unhealthy' : undefined
}

/** `count` of the `total` voters after a change. It is `undefined` where the change does not depend on it. */
type Share = { readonly count: number; readonly total: number } | undefined

function isMinority(share: Share): boolean {
  return share !== undefined && share.count * 2 <= share.total
}

function forecast(voters: readonly Presence[], change: QuorumChange): { started: Share; connected: Share } {
  const staying = voters.filter(({ id }) => change.kind !== 'remove' || id !== change.target.id)
  const started = staying.filter((voter) => voter.hasStarted).length
  const stable = voters.filter((voter) => voter.connection === 'stable').length
  switch (change.kind) {
    case 'add': {
      // A member cannot start before it has been added. So that a single voter can grow, its second gets credit.
      const isSecond = voters.length === 1
      const total = voters.length + 1
      return {
        started: change.isLearner ? undefined : { count: started + (isSecond ? 1 : 0), total },
        connected: voters.length > 1 ? { count: stable, total } : undefined,
      }
    }
    case 'promote':
      return { started: { count: started + 1, total: voters.length + 1 }, connected: undefined }
    case 'remove':
      return {
        started: { count: started, total: staying.length },
        // Nothing is lost with a member that is down, and its removal is how a cluster is repaired.
        connected:
          change.target.connection === 'none' ? undefined : { count: stable - 1, total: voters.length - 1 },
      }
  }
}
