import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { etcdserverpb } from '@etcd-ts/api'
import {
  type ClusterMember,
  type ClusterProcess,
  type Fault,
  type FaultInjector,
  eventually,
} from '@etcd-ts/testkit'
import { SOON_MS } from '../common/cluster-faults.ts'
import { databaseOf, flipBits } from '../corruption/corrupt-value.ts'
import { flagsOf } from './cluster.ts'
import { type Run, pause, within } from './run.ts'

const { KVService, MaintenanceService } = etcdserverpb

export const FAULT_KINDS = [
  'kill',
  'partition',
  'replace',
  'pause',
  'slow WAL',
  'hung WAL',
  'full disk',
  'corrupt value',
  'restart',
] as const
export type FaultKind = (typeof FAULT_KINDS)[number]

/** From one fault to the next. It leaves a leader enough time to expire leases. */
const PERIOD_MS_MAX = 60_000

/** Injects each kind of fault in turn. Only one member is affected at a time, so a quorum remains. */
export class Faults {
  /** The faults so far. */
  readonly injected: FaultKind[] = []
  readonly #cluster: ClusterProcess
  readonly #disks: FaultInjector
  readonly #run: Run
  readonly #print: (line: string) => void
  #victim: ClusterMember | undefined

  constructor(cluster: ClusterProcess, disks: FaultInjector, run: Run, print: (line: string) => void) {
    this.#cluster = cluster
    this.#disks = disks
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
      await this.#inject(kind, victim, outageMs)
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

  /** Resolves when the fault is over. */
  async #inject(kind: FaultKind, victim: ClusterMember, outageMs: number): Promise<void> {
    const { random } = this.#run
    switch (kind) {
      case 'kill':
      case 'restart':
        if (kind === 'kill') await victim.kill()
        else await victim.stop()
        await this.#outage(outageMs)
        return victim.start()
      case 'partition':
        return this.#partition(victim, outageMs)
      case 'replace':
        return this.#replace(victim, outageMs)
      case 'pause':
        victim.pause()
        await this.#outage(outageMs)
        return victim.resume()
      case 'slow WAL':
        return this.#failWal(victim, outageMs, { calls: ['fdatasync'], delayMs: random.between(100, 1_500) })
      case 'hung WAL':
        return this.#failWal(victim, outageMs, { calls: ['fdatasync'], stalls: true })
      case 'full disk':
        return this.#failWal(victim, outageMs, { calls: ['write'], error: 'ENOSPC' })
      case 'corrupt value':
        return this.#corrupt(victim)
    }
  }

  async #partition(victim: ClusterMember, outageMs: number): Promise<void> {
    const { random } = this.#run
    const cut = random.pick(['stall', 'reset'] as const)
    const others = this.#cluster.members.filter((member) => member !== victim)
    if (random.chance(0.5)) this.#cluster.isolate(victim, cut)
    else for (const other of others) this.#cluster.block(other, victim, cut)
    await this.#outage(outageMs)
    this.#cluster.heal()
  }

  /** Half of these end with a kill, while the member still waits for its disk. */
  async #failWal(victim: ClusterMember, outageMs: number, fault: Fault): Promise<void> {
    const calls = this.#disks.journal().length
    const heal = this.#disks.inject({ ...fault, path: `^${victim.server.dataDir}/.*\\.wal$` })
    await eventually('a call that fails', SOON_MS, () =>
      Promise.resolve(this.#disks.journal().length > calls || undefined),
    )
    await this.#outage(outageMs)
    if (this.#run.random.chance(0.5)) await victim.kill()
    heal()
    await this.#cluster.start()
  }

  /** The value has pages of its own, so later writes do not move it. */
  async #corrupt(victim: ClusterMember): Promise<void> {
    const [key, value] = [Buffer.from('/corrupt'), randomBytes(16_384)]
    const read = async (): Promise<Buffer> => {
      const { kvs } = await eventually('a read', SOON_MS, () => victim.grpc.call(KVService.Range, { key }))
      return Buffer.from(kvs[0]!.value)
    }
    await this.#cluster.call(KVService.Put, { key, value })
    await read()
    // Hash waits for a commit, and verifies every row.
    await victim.grpc.call(MaintenanceService.Hash, {})
    const from = victim.server.log.lines.length
    assert.ok(flipBits(databaseOf(victim), value.subarray(8_192, 8_224)) > 0)
    await assert.rejects(victim.grpc.call(MaintenanceService.HashKV, {}), { code: 14 })
    await victim.server.log.waitFor(/repaired the database/, { from, timeoutMs: SOON_MS })
    assert.deepEqual(await read(), value)
  }

  /** The member loses its disk. Its successor has the same client URL, and joins as a learner. */
  async #replace(victim: ClusterMember, outageMs: number): Promise<void> {
    await victim.kill()
    victim.wipe()
    await this.#outage(outageMs)
    await this.#cluster.remove(victim)
    const successor = await this.#cluster.announce({
      replaces: victim,
      learner: true,
      program: victim.server.program,
    })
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
