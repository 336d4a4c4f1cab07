/** What can happen to a group that has come to rest. */
import type { Bounds, Budget } from './bounds.ts'
import { type Group, has } from './group.ts'

export interface Event {
  readonly name: string
  /** The budget after it, unless it is free. */
  readonly left?: Budget
  run(group: Group): unknown
}

export async function eventsOf(
  group: Group,
  left: Budget,
  { changes = [], faulty }: Bounds,
): Promise<Event[]> {
  const events: Event[] = []
  const add = (kind: keyof Budget, subject: string | number, run: Event['run']): void => {
    if (left[kind])
      events.push({ name: `${kind} ${subject}`, left: { ...left, [kind]: left[kind] - 1 }, run })
  }
  const isDelaying = group.delayedFrom !== 0 || group.delayedTo !== 0
  for (const [at, { isLeader, awaitsSync }] of group.rafts.entries()) {
    const [id, bit] = [at + 1, 1 << at]
    for (const input of isLeader
      ? (['heartbeat', 'proposal', 'compaction'] as const)
      : (['timeout'] as const))
      add(input, id, (next) => next.step(at, input))
    if (isLeader) add('change', id, (next) => next.step(at, changes.at(-left.change!)!))
    if (faulty !== undefined && id !== faulty) continue
    if (!has(group.stalled, at)) add('stall', id, (next) => (next.stalled |= bit))
    else if (awaitsSync) {
      events.push({ name: `one sync ${id}`, run: (next) => next.sync(at) })
      events.push({ name: `end of stall ${id}`, run: (next) => (next.stalled &= ~bit) })
    }
    const crashed = left.crash || left.diskCopy ? await group.wals[at]!.afterCrash() : []
    for (const [kept, wal] of crashed.entries()) {
      add('crash', `${id} with ${kept} unsynced records`, (next) => {
        next.stalled &= ~bit
        return next.start(at, wal)
      })
    }
    add('diskCopy', id, (next) => (next.diskCopy = { at, wal: crashed.at(-1)! }))
    add('partition', id, (next) => (next.isolated = bit))
    for (const other of group.rafts.length > 3 ? group.rafts.keys() : [])
      add('partition', `${other + 1} and ${id}`, (next) => (next.isolated = bit | (1 << other)))
    if (isDelaying) continue
    add('delay', `from ${id}`, (next) => (next.delayedFrom = bit))
    add('delay', `to ${id}`, (next) => (next.delayedTo = bit))
  }
  if (group.isolated !== 0) events.push({ name: 'end of partition', run: (next) => (next.isolated = 0) })
  if (group.delayed.length > 0) events.push({ name: 'end of delay', run: endDelay })
  if (maySurviveRollback(group))
    events.push({ name: 'start from the disk copy', left: { ...left, timeout: 0 }, run: rollBack })
  return events
}

function endDelay(group: Group): void {
  group.inFlight.push(...group.delayed)
  group.delayed = []
  group.delayedFrom = group.delayedTo = 0
}

/**
 * A member that returns to a copy of its disk forgets votes and acknowledgements, which Raft cannot survive in general.
 * It must if the member is a follower, all members are in the leader's term, and no election follows.
 */
function maySurviveRollback({ diskCopy, rafts, delayed }: Group): boolean {
  const leader = rafts.find(({ isLeader }) => isLeader)
  if (diskCopy === undefined || rafts[diskCopy.at] === leader || delayed.length > 0) return false
  return rafts.every(({ term }) => term === leader?.term)
}

function rollBack(group: Group): Promise<void> {
  const { at, wal } = group.diskCopy!
  group.diskCopy = undefined
  return group.start(at, wal)
}
