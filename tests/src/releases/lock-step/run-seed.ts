import { Cluster } from './cluster.ts'
import type { Coverage } from './coverage.ts'
import { type Event, type Weighted, crash, disruptions, ordinaryEvents } from './events.ts'
import type { Member } from './member.ts'
import type { Cores } from './pair.ts'
import { calm, stormy } from './phase.ts'

const STEPS = 1800
/** The share of its turns that a slow disk or state machine uses. */
const SLOW_SHARE = 0.03

/** Runs a cluster through calm and stormy phases. @throws Stop if the cores disagree, or both throw */
export function runSeed(seed: number, cores: Cores, coverage: Coverage): void {
  const cluster = new Cluster(seed, cores, coverage)
  const { random } = cluster
  // Each seed has its own mix, since some events hide others: a compaction, for example, hides diverged logs.
  const reweigh = (events: Weighted): Weighted =>
    events.map(([weight, event]) => [weight * random.pick([0.02, 1, 1, 3]), event])
  const [ordinary, disruptive] = [reweigh(ordinaryEvents), reweigh(disruptions)]
  while (cluster.step < STEPS) {
    if (random.chance(cluster.step === 0 ? 0.8 : 0.3)) {
      cluster.phase = calm
      runPhase(cluster, ordinary, random.pick([0.06, 0.1]))
    } else {
      cluster.phase = stormy(random, idsOf(cluster.running), idsOf(leadersOf(cluster)))
      runPhase(
        cluster,
        [...ordinary, ...disruptive.filter(() => random.chance(0.35))],
        random.pick([0.03, 0.08, 0.25]),
      )
    }
  }
}

function runPhase(cluster: Cluster, events: Weighted, tickShare: number): void {
  const { random, phase, running } = cluster
  const eventShare = random.pick([0.03, 0.08, 0.15])
  for (const end = cluster.step + random.between(40, 300); cluster.step < end; cluster.step++) {
    const draw = random.fraction()
    let member: Member | undefined
    if (draw < tickShare) member = tick(cluster)
    else if (draw < tickShare + eventShare) member = happen(cluster, random.weighted(events))
    else member = work(cluster)
    if (member === undefined || !running.includes(member) || !random.chance(phase.promptness)) continue
    member.drain()
    if (member.isEnteringTerm && random.chance(0.15)) crash(cluster, member)
  }
}

function idsOf(members: readonly Member[]): bigint[] {
  return members.map(({ id }) => id)
}

function leadersOf({ running }: Cluster): Member[] {
  return running.filter(({ pair }) => pair.state.role === 'leader')
}

function tick({ random, running }: Cluster): Member {
  const member = random.pick(running)
  member.pair.call('tick')
  return member
}

/** Half of the events go to a leader, since most do little elsewhere. */
function happen(cluster: Cluster, event: Event): Member {
  const { random, running } = cluster
  const leaders = leadersOf(cluster)
  const member = random.pick(leaders.length > 0 && random.chance(0.5) ? leaders : running)
  event(cluster, member)
  return member
}

/** Lets the network, a disk or a state machine make progress. */
function work({ random, running, network, phase }: Cluster): Member | undefined {
  if (random.chance(0.5)) return network.deliver()
  const member = random.pick(running)
  const mayWork = (slow: readonly bigint[]): boolean => !slow.includes(member.id) || random.chance(SLOW_SHARE)
  const hasSynced = random.chance(0.8) && mayWork(phase.slowDisks) && member.sync(random.chance(0.6))
  const hasApplied =
    !hasSynced && mayWork(phase.slowMachines) && member.apply(random.pick([1, 100, 100, 100]))
  return hasSynced || hasApplied || random.chance(0.2) ? member : network.deliver()
}
