/**
 * A systematic search over the real Raft and the real WAL: every order of a bounded number of events, on every member.
 *
 * Between two events, the group runs until it rests, with messages in the order in which they were sent. Stalls, delays and
 * partitions make it rest in the middle of an election or a write. Finer interleavings are left to the random simulations.
 */
import type { Bounds, Budget } from './bounds.ts'
import { eventsOf } from './events.ts'
import { Group } from './group.ts'
import { intern } from './intern.ts'
import { WalState } from './wal-state.ts'

interface Path {
  readonly event: string
  readonly before: Path | undefined
}

/**
 * Searches breadth first, so a failure has the fewest events that cause it.
 *
 * @returns the number of distinct states at rest
 * @throws Error that names the violation, and the events that lead to it
 */
export async function search(bounds: Bounds): Promise<number> {
  const { changes = [] } = bounds
  /** The budgets with which each state has been reached. A smaller one can lead to nothing new. */
  const seen = new Map<string, number[][]>()
  let level: { group: Group; left: Budget; path?: Path }[] = [
    { group: await found(bounds), left: { ...bounds.budget, change: changes.length } },
  ]
  while (level.length > 0) {
    const nextLevel: typeof level = []
    for (const state of level) {
      for (const event of await eventsOf(state.group, state.left, bounds)) {
        const group = state.group.copy()
        const path = { event: event.name, before: state.path }
        try {
          await event.run(group)
          await group.settle()
        } catch (cause) {
          throw new Error(`${String(cause)}, after: ${namesOf(path).join('; ')}`, { cause })
        }
        const left = event.left ?? state.left
        const counts = Object.values(left)
        const earlier = intern(seen, group.key + String(left.change), () => [])
        if (earlier.some((other) => other.every((count, at) => count >= counts[at]!))) continue
        earlier.push(counts)
        nextLevel.push({ group, left, path })
      }
    }
    level = nextLevel
  }
  return seen.size
}

async function found({ founders, changes = [], preVote = false }: Bounds): Promise<Group> {
  const group = new Group()
  group.preVote = preVote
  const voters = Array.from({ length: founders }, (_, at) => BigInt(at + 1))
  const count = Math.max(founders, ...changes.map(({ nodeId }) => Number(nodeId)))
  for (let at = 0; at < count; at++) await group.start(at, await WalState.create(at < founders ? voters : []))
  await group.step(0, 'timeout')
  await group.settle()
  return group
}

function namesOf(path: Path | undefined): string[] {
  return path === undefined ? [] : [...namesOf(path.before), path.event]
}
