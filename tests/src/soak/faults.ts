import type { ClusterMember, ClusterProcess } from '@etcd-ts/testkit'
import { flagsOf } from './cluster.ts'
import { type Run, pause, within } from './run.ts'

export const FAULT_KINDS = ['kill', 'partition', 'replace'] as const
export type FaultKind = (typeof FAULT_KINDS)[number]

/** From one fault to the next. It leaves a leader enough time to expire leases. */
const PERIOD_MS_MAX = 60_000

/** Kills, partitions and replaces members in turn. Only one member is affected at a time, so a quorum remains. */
export class Faults {
  /** The faults so far. */
  readonly injected: FaultKind[] = []
  readonly #cluster: ClusterProcess
  readonly #run: Run
  readonly #print: (line: string) => void
  #victim: ClusterMember | undefined

  constructor(cluster: ClusterProcess, run: Run, print: (line: string) => void) {
    this.#cluster = cluster
    this.#run = run
    this.#print = print
  }

  /** Even the shortest run has each kind of fault once. The cluster is healthy afterwards. */
  async injectFor(durationMs: number): Promise<void> {
    const { random, stop } = this.#run
    const count = Math.max(FAULT_KINDS.length, Math.floor(durationMs / PERIOD_MS_MAX))
    const periodMs = durationMs / count
    for (let i = 0; i < count && !stop.aborted; i++) {
      const period = pause(periodMs, stop)
      const kind = FAULT_KINDS[i % FAULT_KINDS.length]!
      const leader = await this.#cluster.leader()
      const victim = random.chance(0.5) ? leader : random.pick(await this.#cluster.followers())
      this.#print(`${kind}: ${victim.name}, ${victim === leader ? 'the leader' : 'a follower'}`)
      this.injected.push(kind)
      this.#victim = victim
      // After a short outage the member catches up from the log, and after a long one it needs a snapshot.
      const outageMs = (random.fraction() * periodMs) / 3
      if (kind === 'kill') await this.#kill(victim, outageMs)
      else if (kind === 'partition') await this.#partition(victim, outageMs)
      else await this.#replace(victim, outageMs)
      this.#victim = undefined
      await this.#cluster.leader({ among: this.#cluster.members })
      await period
    }
  }

  /** @throws if a member has exited that no fault has hit */
  checkMembers(): void {
    if (this.#victim !== undefined) return
    for (const { name, server } of this.#cluster.members) {
      if (!server.running) throw new Error(`${name} has exited:\n${server.log.tail()}`)
    }
  }

  summary(): string {
    const counts = FAULT_KINDS.map(
      (kind) => `${this.injected.filter((each) => each === kind).length} × ${kind}`,
    )
    return `faults: ${counts.join(', ')}`
  }

  async #kill(victim: ClusterMember, outageMs: number): Promise<void> {
    await victim.kill()
    await this.#outage(outageMs)
    await victim.start()
  }

  async #partition(victim: ClusterMember, outageMs: number): Promise<void> {
    this.#cluster.isolate(victim, this.#run.random.pick(['stall', 'reset']))
    await this.#outage(outageMs)
    this.#cluster.heal()
  }

  /** The member loses its disk. Its successor has the same client URL, and joins as a learner. */
  async #replace(victim: ClusterMember, outageMs: number): Promise<void> {
    await victim.kill()
    victim.wipe()
    await this.#outage(outageMs)
    await this.#cluster.remove(victim)
    const successor = await this.#cluster.announce({ replaces: victim, learner: true })
    successor.server.flags = flagsOf(successor.server.dataDir)
    await successor.start()
    await this.#cluster.promote(successor)
  }

  /** Lasts at least until the other members have committed writes. */
  async #outage(outageMs: number): Promise<void> {
    const { history, stop } = this.#run
    await pause(outageMs, stop)
    await within('writes during the outage', history.reached(history.floor + 20))
  }
}
