import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { etcdserverpb, hexId } from '@etcd-ts/api'
import { dataPaths, lastEntryOf, readLog, restoreSnapshot } from '@etcd-ts/data-dir'
import { Code } from '@etcd-ts/grpc'
import { revisionOf } from '@etcd-ts/mvcc'
import type { Disk } from '@etcd-ts/platform'
import { type Logger, type Member, type SupervisorPorts, silentLogger } from '@etcd-ts/server'
import { HistoryError, type SimHost } from '@etcd-ts/testkit'
import type { Tamper } from './auto-cluster.ts'
import { type ClusterOptions, DATA_DIR, SimCluster } from './sim-cluster.ts'
import type { Node } from './sim-node.ts'
import { ROWS, copyRestored, exported } from './sim-restore.ts'

const { Put } = etcdserverpb.KVService
const PATHS = dataPaths(DATA_DIR)

type Source = NonNullable<ReturnType<NonNullable<SupervisorPorts['openSource']>>>

/** What a volume can lose while it keeps the rest. */
export type Loss = 'WAL' | 'database'

interface Write {
  readonly key: string
  readonly clusterId: bigint
  readonly revision: number
}

/**
 * A simulated cluster whose members restore in place, and which checks every acknowledged write against all earlier ones.
 *
 * The real `restoreSnapshot` runs in a real directory while the simulated time stands still, and the member copies the result to its
 * own disk. A recovery restores the member's database without applying the rest of its log.
 */
export class InPlaceCluster extends SimCluster {
  readonly listed = [...this.founders]
  /** The restore flags of each member's later starts. */
  readonly restoreFlags = new Map<Node, readonly string[]>()
  /** Why each running member has last said that it waits. */
  readonly reasons = new Map<Node, string>()
  readonly writes: Write[] = []
  /** In the order in which they first ran. */
  readonly clusterIds = new Set<bigint>()
  /** The identity that each volume has last opened. */
  readonly identities = new Map<SimHost, { readonly memberId: bigint; readonly clusterId: bigint }>()
  /** Takes effect at the next start on that volume. */
  readonly losses = new Map<SimHost, Loss>()
  tamper: Tamper | undefined
  /** As each volume has last run. */
  readonly #members = new Map<SimHost, Member>()
  #backup: Uint8Array | undefined
  readonly #directory: string
  readonly #realWork: (() => Promise<void>)[] = []
  #keys = 0

  constructor(seed: number, directory: string, options: ClusterOptions) {
    super(seed, { ...options, hasWireClients: true })
    this.#directory = directory
  }

  protected override flagsOf(node: Node): string[] {
    const list = this.listed.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join()
    const auto = ['--initial-cluster-state=auto', `--initial-cluster=${list}`]
    return [...super.flagsOf(node), ...auto, ...(this.restoreFlags.get(node) ?? [])]
  }

  override loggerOf(node: Node): Logger {
    const [logger, { process }] = [super.loggerOf(node), node]
    return {
      ...logger,
      // Each cluster counts its terms from 1.
      info: (message, fields) => message === 'became leader' || logger.info(message, fields),
      warn: (message, fields) => {
        if (process!.isAlive && message.startsWith('waiting to join'))
          this.reasons.set(node, fields!['reason'] as string)
        logger.warn(message, fields)
      },
    }
  }

  protected override portsOf(node: Node, base: SupervisorPorts): SupervisorPorts {
    const process = node.process!
    const isRecovery = this.restoreFlags.get(node)?.includes('--restore-from=members') === true
    const loss = this.losses.get(node.host)
    if (loss === 'WAL') process.look(removeWal)
    const ports: SupervisorPorts = {
      ...base,
      openSource: (hasOldData) => {
        if (isRecovery && !hasOldData) return undefined
        if (hasOldData) this.#matchBackend(node)
        const newest = hasOldData ? node.host.backend.durableRows('key').at(-1) : undefined
        const stored = isRecovery ? readLog(base.disk, PATHS) : undefined
        const log = stored && { memberId: hexId(stored.memberId), last: lastEntryOf(stored), isIntact: true }
        const voters = isRecovery ? this.#members.get(node.host)?.cluster.voters() : undefined
        const ownData = async (): Promise<Uint8Array> => {
          const backend = base.openBackend({
            path: PATHS.db,
            clock: base.clock,
            scheduler: base.scheduler,
            onWriteFailed() {},
          })
          const bytes = await exported(backend)
          await backend.close()
          return bytes
        }
        return {
          oldRevision: newest === undefined ? 0 : revisionOf(newest[0]),
          log,
          voterIds: voters && [voters.map(({ id }) => hexId(id))],
          position: () => (loss === 'database' ? undefined : (log?.last ?? { term: 0, index: 0 })),
          restore: async (target) =>
            this.#restore(node, base, isRecovery ? await ownData() : this.#backup!, target),
        }
      },
      entered: (phase) => {
        if (!process.isAlive) return
        this.reasons.delete(node)
        if (phase.is === 'opening') this.#matchBackend(node)
        if (phase.is === 'joining') this.#members.set(node.host, phase.member)
        base.entered(phase)
      },
    }
    return { ...ports, ...this.tamper?.(ports, node) }
  }

  /** The simulated database is not on the disk, so it does not move with the files of an identity. */
  #matchBackend({ host, process }: Node): void {
    process!.look((disk, backend) => {
      const { memberId, clusterId } = readLog(disk, PATHS)
      if (this.identities.get(host)?.memberId === memberId) return
      this.identities.set(host, { memberId, clusterId })
      this.clusterIds.add(clusterId)
      backend.remove()
      if (disk.exists(join(PATHS.snap, ROWS))) backend.load(disk, join(PATHS.snap, ROWS))
    })
  }

  async #restore(
    { name, peerUrl }: Node,
    { disk, clock, random, importBackend }: SupervisorPorts,
    bytes: Uint8Array,
    target: Parameters<Source['restore']>[0],
  ): Promise<void> {
    const memberId = Buffer.from(random.bytes(8)).readBigUInt64BE()
    const members = [{ id: memberId, name, peerUrls: [peerUrl], isLearner: false, clientUrls: [] }]
    const [real, draft] = [dataPaths(join(this.#directory, hexId(memberId))), dataPaths(target.dataDir)]
    const file = `${real.dataDir}.db`
    const options = { walDir: '', skipHashCheck: true, bumpRevision: 0, logger: silentLogger }
    writeFileSync(file, bytes)
    this.#realWork.push(() =>
      restoreSnapshot({ ...target, ...options, snapshot: file, dataDir: real.dataDir, memberId, members }),
    )
    await clock.sleep(50 + random.below(500))
    await copyRestored(real, draft, members, { disk, importBackend })
  }

  override async pass(ms: number): Promise<void> {
    for (let passed = 0; passed < ms; passed += 10) {
      await super.pass(10)
      for (const work of this.#realWork.splice(0)) await work()
    }
  }

  async saveBackup(): Promise<void> {
    this.#backup = await this.settle('a backup', exported(this.leader!.parts.backend))
  }

  /** Sends a put of a new key to every leader. */
  write(): void {
    for (const { running } of this.serving.filter(({ loop }) => loop.isLeader)) {
      const [key, earlier] = [`key ${this.#keys++}`, this.writes.at(-1)]
      void running!.call(Put.path, Put.request.encode({ key: Buffer.from(key) })).then((reply) => {
        if (reply?.status.code !== Code.Ok) return
        const { clusterId, revision } = Put.response.decode(reply.bytes).header!
        if (clusterId !== [...this.clusterIds].at(-1))
          this.fail(
            new HistoryError(`two clusters: ${hexId(clusterId)} accepts a write after it was replaced`),
          )
        if (revision <= (earlier?.revision ?? 0) || revision >= 1e14)
          this.fail(new HistoryError(`revision ${revision} follows ${earlier?.revision}`))
        this.writes.push({ key, clusterId, revision })
      })
    }
  }

  /** Whether the listed members are the voters of one cluster, and have applied the same entries. */
  override isOne(): boolean {
    const cluster = this.leader?.parts.cluster
    const isVoter = ({ running }: Node): boolean =>
      cluster?.voters().some(({ id }) => id === running?.member.id) === true
    const isCurrent = (node: Node): boolean =>
      node.isUp && node.isReady && node.appliedIndex === this.leader!.loop.committedIndex
    return this.listed.every((node) => isVoter(node) && isCurrent(node))
  }
}

function removeWal(disk: Disk): void {
  for (const name of disk.list(PATHS.wal)) disk.unlink(join(PATHS.wal, name))
  // The simulated database is not on the disk, where a start looks for it.
  disk.writeFile(PATHS.db, Buffer.from('data'))
}
