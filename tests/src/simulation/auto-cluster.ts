import { etcdserverpb } from '@etcd-ts/api'
import { Code } from '@etcd-ts/grpc'
import { makeDurableDirectory } from '@etcd-ts/platform'
import type { Member, SupervisorPorts } from '@etcd-ts/server'
import { HistoryError, SimHost, hexOfId } from '@etcd-ts/testkit'
import { type ClusterOptions, DATA_DIR, SimCluster, WAL_DIR } from './sim-cluster.ts'
import type { Node } from './sim-node.ts'

const { Put, Range } = etcdserverpb.KVService

/** Changes what a member sees of the world. */
export type Tamper = (ports: SupervisorPorts, node: Node) => Partial<SupervisorPorts>

interface Identity {
  readonly node: Node
  readonly volume: SimHost
  readonly clusterId: bigint
}

/** A simulated cluster whose members all start with `--initial-cluster-state=auto`. It checks the safety rules of that. */
export class AutoCluster extends SimCluster {
  /** The `--initial-cluster` of later starts. */
  readonly listed = [...this.founders]
  readonly tampers: Tamper[] = []
  /** Those that have ever been told to leave. */
  readonly dismissed = new Set<Node>()
  readonly #identities = new Map<bigint, Identity>()
  /** The flags of the hosts that claim to be another member. */
  readonly #impostors = new Map<Node, readonly string[]>()
  readonly #corruptVolumes = new Set<SimHost>()
  readonly #acknowledged: string[] = []
  #writes = 0

  constructor(seed: number, options?: ClusterOptions, beside?: AutoCluster) {
    super(seed, { ...options, beside, hasWireClients: true })
  }

  /** Its `--name`. Unlike the host's, it is the same in every cluster. */
  nameOf(node: Node): string {
    return `m${this.nodes.indexOf(node) + 1}`
  }

  protected override flagsOf(node: Node): string[] {
    const list = this.listed.map((each) => `${this.nameOf(each)}=${each.peerUrl}`).join()
    const auto = ['--initial-cluster-state=auto', `--initial-cluster=${list}`, `--name=${this.nameOf(node)}`]
    return [...super.flagsOf(node), ...auto, ...(this.#impostors.get(node) ?? [])]
  }

  protected override portsOf(node: Node, base: SupervisorPorts): SupervisorPorts {
    if (this.#corruptVolumes.delete(node.host)) {
      makeDurableDirectory(base.disk, WAL_DIR)
      base.disk.writeFile(`${WAL_DIR}/${'0'.repeat(16)}-${'0'.repeat(16)}.wal`, this.random.bytes(100))
    }
    let ports: SupervisorPorts = {
      ...base,
      entered: (phase) => {
        if (phase.is === 'joining') this.#checkIdentity(node, phase.member)
        if (phase.is === 'identifying' && base.disk.exists(`${DATA_DIR}/member/given-up`))
          node.host.backend.remove()
        base.entered(phase)
      },
    }
    for (const tamper of this.tampers) ports = { ...ports, ...tamper(ports, node) }
    return ports
  }

  #checkIdentity(node: Node, { id, cluster }: Member): void {
    if ((this.#identities.get(id)?.volume ?? node.host) !== node.host)
      this.fail(new HistoryError(`${node.name} runs as ${hexOfId(id)}, whose log is lost`))
    if (this.#kept().some(([, { clusterId }]) => clusterId !== cluster.id))
      this.fail(new HistoryError(`${node.name} is in a second cluster`))
    this.#identities.set(id, { node, volume: node.host, clusterId: cluster.id })
  }

  /** The identities whose volumes still exist. */
  #kept(): [bigint, Identity][] {
    return [...this.#identities].filter(([, { node, volume }]) => node.host === volume)
  }

  /** The id of the member on a host's present volume, once it has been opened. */
  idOf(node: Node): bigint | undefined {
    return this.#kept().findLast(([, identity]) => identity.node === node)?.[0]
  }

  override async pass(ms: number): Promise<void> {
    await super.pass(ms)
    const { serving } = this
    for (const [id, { node }] of this.#kept()) {
      if (!this.dismissed.has(node) && serving.some(({ parts }) => parts.cluster.isRemoved(id)))
        throw new HistoryError(`${node.name} was displaced, although it has its data`)
    }
  }

  override restart(node: Node): void {
    if (node.isUp || node.isRemoved) return
    if (node.process !== undefined) this.end(node, this.random.pick(['kill', 'powerLoss'] as const))
    this.start(node)
  }

  /** Kills a member, and leaves it an empty volume or an unreadable WAL. */
  loseVolume(node: Node, how: 'empty' | 'corrupt' = 'empty'): void {
    if (node.process !== undefined) this.end(node, 'kill')
    this.note(`the volume of ${node.name} is ${how}`)
    node.host = new SimHost(this.random.fork(), { clock: this.clock })
    if (how === 'corrupt') this.#corruptVolumes.add(node.host)
  }

  /** Adds a host that claims the name of `victim`, and perhaps its URL too. */
  addImpostor(victim: Node, url: 'own' | 'same'): Node {
    const node = this.addNode()
    const peerUrl = (url === 'own' ? node : victim).peerUrl
    const list = this.listed.map((each) => `${each.name}=${each === victim ? peerUrl : each.peerUrl}`).join()
    this.#impostors.set(node, [
      `--name=${victim.name}`,
      `--initial-advertise-peer-urls=${peerUrl}`,
      `--initial-cluster=${list}`,
    ])
    return node
  }

  /** Sends a put of a new key to any member. */
  write(): void {
    if (this.serving.length === 0) return
    const key = `${this.founders[0]!.name} ${this.#writes++}`
    const { running } = this.random.pick(this.serving)
    void running!.call(Put.path, Put.request.encode({ key: Buffer.from(key) })).then((reply) => {
      if (reply?.status.code === Code.Ok) this.#acknowledged.push(key)
    })
  }

  /** Verifies that a linearizable read has all acknowledged writes. @returns false if the read fails */
  async checkWrites(node: Node): Promise<boolean> {
    const expected = [...this.#acknowledged]
    const all = Range.request.encode({ key: Buffer.of(0), rangeEnd: Buffer.of(0) })
    const reply = await this.settle('a read', node.running!.call(Range.path, all))
    if (reply?.status.code !== Code.Ok) return false
    const keys = new Set(Range.response.decode(reply.bytes).kvs.map(({ key }) => Buffer.from(key).toString()))
    if ([...keys].some((key) => !key.startsWith(`${this.founders[0]!.name} `)))
      throw new HistoryError(`${node.name} has writes of another cluster`)
    const lost = expected.filter((key) => !keys.has(key))
    if (lost.length > 0) throw new HistoryError(`${node.name} has lost acknowledged writes: ${lost.join()}`)
    return true
  }

  /** Whether each listed member is a voter, and all have applied the same entries. */
  override isOne(): boolean {
    const voters = this.members().filter(({ isLearner }) => !isLearner)
    return super.isOne() && this.listed.every((node) => voters.some(({ id }) => id === this.idOf(node)))
  }
}
