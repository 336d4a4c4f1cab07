/**
 * A cluster is restored in place once or twice. At any write to a disk, members are killed, cut off, lose a volume, or restart without
 * the flags. An operator then does what the logs advise.
 */
import { etcdserverpb, etcdts, hexId } from '@etcd-ts/api'
import { Code } from '@etcd-ts/grpc'
import { HistoryError, type Scope, SeededRandom, SimHost, makeTempDir, trace } from '@etcd-ts/testkit'
import type { Tamper } from './auto-cluster.ts'
import { InPlaceCluster, type Loss } from './in-place-cluster.ts'
import type { Node } from './sim-node.ts'

const { Range } = etcdserverpb.KVService
const { MemberRemove } = etcdserverpb.ClusterService
const { SetWanted } = etcdts.MembershipService
const FROM_BACKUP = '--restore-from=backup.db'
const FROM_MEMBERS = '--restore-from=members'
const YEAR_MS = 365 * 86_400_000
const STEP_MS = 250
/** The operator reads the logs this often. A member that was dialled makes no offer for 10 s. */
const PATIENCE_MS = 20_000
/** About how often each member changes its disk until it has its new identity. */
const CHANGES_PER_MEMBER = 50
const CHANGE = /write|sync|rename|unlink|Directory/

const WAIT_FOR: Record<Loss, string> = {
  WAL: 'cannot take part in the restore',
  database: 'has later entries',
}

interface Options {
  readonly plant?: Tamper
  /** Makes the first restore a recovery in which the only member with the latest writes has lost this. */
  readonly loss?: Loss
}

/** @returns the journal @throws HistoryError */
export async function simulateInPlaceRestore(
  scope: Scope,
  seed: number,
  { plant, loss }: Options = {},
): Promise<readonly string[]> {
  const run = new Run(seed, makeTempDir(scope, 'in-place'), loss)
  run.cluster.tamper = plant
  try {
    await run.all()
  } finally {
    await run.cluster.close()
  }
  return run.cluster.journal
}

class Run {
  readonly cluster: InPlaceCluster
  readonly #random: SeededRandom
  readonly #hasWrongClocks: boolean
  /** Read at each start. */
  readonly #time = { wallOffsetMs: 0 }
  /** The flags of the restore that the operator has last asked for. */
  #flags: readonly string[] = []
  #changesUntilFault = Infinity
  #hasLostVolume = false
  /** Stays down for a while after a fault, so that the others decide without it. */
  #late: Node | undefined
  #loss: Loss | undefined

  constructor(seed: number, directory: string, loss: Loss | undefined) {
    this.#loss = loss
    this.#random = new SeededRandom(seed)
    this.#hasWrongClocks = this.#random.chance(0.4)
    const members = this.#random.pick(loss === undefined ? [1, 2, 3, 3, 3, 3, 4] : [3, 4])
    // The strict check makes each addition wait for 5 s.
    const flags = [`--strict-reconfig-check=${this.#random.chance(0.1)}`]
    this.cluster = new InPlaceCluster(seed, directory, { members, flags, time: this.#time, trace })
  }

  async all(): Promise<void> {
    const [cluster, random] = [this.cluster, this.#random]
    await this.#finish()
    await this.#runUntil(() => cluster.writes.length > 0)
    const saved = cluster.writes.map(({ key }) => key)
    await cluster.saveBackup()
    await this.#runUntil(() => false, 750)
    const mayUnlist = cluster.listed.length > 1 && this.#loss === undefined
    const absent = mayUnlist && random.chance(0.3) ? await this.#unlist() : undefined
    for (let round = random.between(1, 2); round > 0; round--) {
      // Only the clock is left then, and it is behind a cluster that has just been restored twice.
      const mayLoseAll =
        !this.#hasWrongClocks &&
        absent === undefined &&
        cluster.writes.at(-1)!.revision <= revisionOfClock(cluster)
      if (this.#loss === undefined) await this.#restore(mayLoseAll && random.chance(0.3))
      else await this.#recoverAfter(this.#loss)
      this.#loss = undefined
      await this.#injectFaults()
      await this.#finish()
      await this.#compare(saved)
    }
    // Flags that are left in place restore nothing.
    const clusters = cluster.clusterIds.size
    if (absent !== undefined) {
      cluster.listed.push(absent)
      // The flags of a restore that was cancelled would ask for it again.
      const isCancelled = this.#flags.includes(`--replace-cluster=${hexId(cluster.writes.at(-1)!.clusterId)}`)
      cluster.restoreFlags.set(absent, random.pick([[], isCancelled ? [] : this.#flags]))
    }
    for (const node of cluster.listed) if (random.chance(0.3)) node.process?.die()
    await this.#finish()
    await this.#compare(saved)
    if (cluster.clusterIds.size > clusters) throw new HistoryError('a restart has restored again')
  }

  /** Takes a member out of the list. It has left, whether it knows that or not, or is only late. */
  async #unlist(): Promise<Node> {
    const { cluster } = this
    await this.#finish()
    const node = cluster.listed.find((each) => each !== cluster.leader)!
    const [ID, maySilence] = [node.parts.memberId, cluster.listed.length > 2]
    cluster.listed.splice(cluster.listed.indexOf(node), 1)
    if (maySilence && this.#random.chance(0.4)) node.process!.die()
    if (!maySilence || this.#random.chance(0.7)) {
      await this.#setWanted(node, false)
      for (
        let ms = 0;
        ms < PATIENCE_MS && cluster.leader?.parts.cluster.isRemoved(ID) !== true;
        ms += STEP_MS
      ) {
        await this.#call(cluster.leader, MemberRemove.path, MemberRemove.request.encode({ ID }))
        await cluster.pass(STEP_MS)
      }
    }
    node.process!.die()
    return node
  }

  async #restore(losesAll: boolean): Promise<void> {
    const [cluster, random] = [this.cluster, this.#random]
    const from = random.pick([FROM_BACKUP, FROM_BACKUP, FROM_MEMBERS])
    if (losesAll) for (const node of cluster.listed) this.#loseVolume(node)
    this.#hasLostVolume = false
    this.#flags = losesAll ? [FROM_BACKUP] : [from, this.#replacingNewest()]
    const isRolling = !losesAll && random.chance(0.15)
    for (const node of cluster.listed) {
      this.#restartWith(this.#flags, [node])
      if (isRolling) await this.#runUntil(() => false, STEP_MS)
    }
  }

  /** The recovery must wait for the operator, who moves the data away. It must then say that writes may be missing. */
  async #recoverAfter(loss: Loss): Promise<void> {
    const { cluster } = this
    await this.#finish()
    const ahead = cluster.leader!
    const behind = this.#random.pick(cluster.listed.filter((node) => node !== ahead))
    this.#late = behind
    behind.process!.die()
    const count = cluster.writes.length
    await this.#runUntil(() => cluster.writes.length > count + 2)
    this.#late = undefined
    cluster.losses.set(ahead.host, loss)
    this.#restartWith([FROM_MEMBERS, this.#replacingNewest()])
    for (const node of cluster.listed) if (node !== ahead && node !== behind) this.#loseVolume(node)
    const reason = `${ahead.name} ${WAIT_FOR[loss]}`
    await this.#runUntil(() => false)
    if (!cluster.listed.every((node) => cluster.reasons.get(node)?.startsWith(reason)))
      throw new HistoryError(
        `not all members wait because ${reason}: ${[...cluster.reasons.values()].join('\n')}`,
      )
    this.#loseVolume(ahead)
    if (!(await this.#runUntil(() => cluster.journal.some((line) => line.includes('cannot vouch')))))
      throw new HistoryError('the recovery does not say that writes may be missing')
  }

  async #injectFaults(): Promise<void> {
    const [cluster, random] = [this.cluster, this.#random]
    for (let fault = random.between(1, 3); fault > 0; fault--) {
      this.#changesUntilFault = random.between(
        1,
        (CHANGES_PER_MEMBER * (cluster.listed.length + 1)) >> random.below(2),
      )
      await this.#runUntil(() => this.#changesUntilFault <= 0 || cluster.isOne())
      if (this.#changesUntilFault > 0) break
      await this.#runUntil(() => cluster.isOne(), random.pick([STEP_MS, 3000, 3000]))
      this.#late = undefined
      cluster.network.heal()
      if (cluster.isOne() || random.chance(0.3)) break
      this.#restartWith(
        this.#flags,
        cluster.listed.filter((node) => cluster.restoreFlags.get(node) !== this.#flags),
      )
    }
    this.#changesUntilFault = Infinity
  }

  /** Called within a change of this member's disk. */
  #fault(node: Node): void {
    const [cluster, random] = [this.cluster, this.#random]
    const some = random.chance(0.5) ? cluster.listed : cluster.listed.filter(() => random.chance(0.6))
    const kind = random.pick(['cancel', 'cancel', 'kill', 'partition', 'volume'] as const)
    cluster.note(`fault at ${node.name}: ${kind}, of ${some.map(({ name }) => name).join()}`)
    if (random.chance(0.7)) this.#late = node
    if (kind === 'partition')
      return cluster.network.partition(
        [node.address],
        some.flatMap((each) => (each === node ? [] : each.address)),
      )
    // Empty members without the flags would rightly found an empty cluster.
    const hasOldData = this.#flags.length > 1
    if (kind === 'cancel' && hasOldData) for (const each of some) cluster.restoreFlags.delete(each)
    if (kind === 'volume' && hasOldData && cluster.listed.length > 2 && !this.#hasLostVolume)
      cluster.clock.soon(() => this.#loseVolume(random.pick(cluster.listed)))
    for (const { process } of some) {
      if (process === node.process) process!.dieAtCall(process!.calls + 1)
      else process?.die()
    }
  }

  #loseVolume(node: Node): void {
    if (node.process !== undefined) this.cluster.end(node, 'kill')
    this.cluster.note(`${node.name} loses its volume`)
    node.host = new SimHost(this.#random.fork(), { clock: this.cluster.clock })
    this.#hasLostVolume = true
  }

  #replacingNewest(): string {
    const { clusterIds, listed, identities } = this.cluster
    const newest = [...clusterIds].findLast((id) =>
      listed.some(({ host }) => identities.get(host)?.clusterId === id),
    )
    return `--replace-cluster=${hexId(newest!)}`
  }

  #restartWith(flags: readonly string[], nodes = this.cluster.listed): void {
    this.#flags = flags
    for (const node of nodes) {
      this.cluster.note(`${node.name} gets ${flags.join(' ')}`)
      this.cluster.restoreFlags.set(node, flags)
      node.process?.die()
    }
  }

  /** Writes, and starts the members that are down, some of them late. @returns whether `isDone` holds */
  async #runUntil(isDone: () => boolean, msMax = PATIENCE_MS): Promise<boolean> {
    const [cluster, random] = [this.cluster, this.#random]
    for (let ms = 0; ms < msMax && !isDone(); ms += STEP_MS) {
      for (const node of cluster.listed.filter(
        (each) => !each.isUp && each !== this.#late && random.chance(0.7),
      )) {
        if (node.process !== undefined) cluster.end(node, random.pick(['kill', 'powerLoss'] as const))
        if (this.#hasWrongClocks) this.#time.wallOffsetMs = YEAR_MS * random.pick([-50, -0.1, 0, 3, 200])
        cluster.start(node, ({ operation }) => {
          if (node.phase === 'identifying' && CHANGE.test(operation) && --this.#changesUntilFault === 0)
            this.#fault(node)
          return undefined
        })
      }
      cluster.write()
      await cluster.pass(STEP_MS)
    }
    return isDone()
  }

  /** Does what the logs advise until the cluster is complete. */
  async #finish(): Promise<void> {
    const { cluster } = this
    const reasons = (): string => cluster.listed.map((node) => cluster.reasons.get(node)).join('\n')
    const unwanted = (): Node | undefined =>
      cluster.listed.find((node) => node.isRemoved || reasons().includes(`member leave --undo ${node.name}`))
    for (let attempt = 0; attempt < 5; attempt++) {
      await this.#runUntil(
        () => cluster.isOne() || (unwanted() !== undefined && cluster.leader !== undefined),
      )
      if (cluster.isOne()) return
      const [node, advised] = [unwanted(), /restart all members with (\S+) (\S+=\w+)/.exec(reasons())]
      if (node !== undefined) {
        await this.#setWanted(node, true)
        await this.#runUntil(() => cluster.isOne())
        node.isRemoved = false
      } else if (this.#hasLostVolume && /has lost its data|still joining/.test(reasons()))
        this.#restartWith([FROM_BACKUP, this.#replacingNewest()])
      else if (advised !== null) this.#restartWith(advised.slice(1))
      else if (reasons().includes('with the same --restore-from')) this.#restartWith(this.#flags)
    }
    throw new HistoryError(`the restore cannot be finished: ${cluster.describe()}\n${reasons()}`)
  }

  /** Every member must have the same keys and revisions, with those of the backup and of this cluster's writes. */
  async #compare(saved: readonly string[]): Promise<void> {
    const { cluster } = this
    const count = cluster.writes.length
    if (!(await this.#runUntil(() => cluster.writes.length > count && cluster.isOne())))
      throw new HistoryError('no write succeeds')
    const { clusterId, revision } = cluster.writes.at(-1)!
    const own = cluster.writes.filter((write) => write.clusterId === clusterId && write.revision <= revision)
    const all = Range.request.encode({
      key: Buffer.of(0),
      rangeEnd: Buffer.of(0),
      revision: BigInt(revision),
      serializable: true,
    })
    const states = new Set<string>()
    for (const node of cluster.listed) {
      const { kvs } = Range.response.decode((await this.#call(node, Range.path, all))!)
      const state = new Map(kvs.map(({ key, modRevision }) => [Buffer.from(key).toString(), modRevision]))
      const lost = [...saved, ...own.map(({ key }) => key)].filter((key) => !state.has(key))
      if (lost.length > 0) throw new HistoryError(`${node.name} has lost ${lost.join()}`)
      states.add([...state].join())
    }
    if (states.size > 1) throw new HistoryError(`the members disagree at revision ${revision}`)
  }

  #setWanted({ name }: Node, wanted: boolean): Promise<unknown> {
    return this.#call(this.cluster.leader, SetWanted.path, SetWanted.request.encode({ name, wanted }))
  }

  async #call(node: Node | undefined, path: string, request: Uint8Array): Promise<Uint8Array | undefined> {
    const reply = node && (await this.cluster.settle(path, node.running!.call(path, request)))
    return reply?.status.code === Code.Ok ? reply.bytes : undefined
  }
}

/** As docs/operations/recovery.md states it. */
function revisionOfClock({ clock }: InPlaceCluster): number {
  return 50 * (clock.wallMs() - Date.UTC(2025, 0))
}
