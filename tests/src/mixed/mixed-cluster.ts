import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { etcdserverpb } from '@etcd-ts/api'
import {
  type ClusterMember,
  ClusterProcess,
  type EtcdRelease,
  type Scope,
  SeededRandom,
  type ServerProgram,
  Workload,
  WriteLoad,
  checkRegisters,
  count,
  etcdReleases,
  eventually,
  ourUtlCommand,
  registerSteps,
  toBytes,
} from '@etcd-ts/testkit'
import { QUICK_PASSWORDS, signIn } from '../auth/users.ts'
import { localhost } from '../common/certificates.ts'
import { fill, ours } from '../common/mixed-programs.ts'
import { LeaseCheck } from './lease-check.ts'
import { checkPermissions, protect } from './permission-check.ts'
import { getVersion } from './peer-requests.ts'

const { ClusterService, KVService, MaintenanceService } = etcdserverpb

const WAIT_MS = 120_000
const SNAPSHOT_COUNT = 200
const CATCH_UP_ENTRIES = 100
/** etcd 3.4 has no flag for this. */
const CATCH_UP_ENTRIES_34 = 5000
const SNAPSHOT_APPLIED = /"applied snapshot"/
const tls = { caFile: localhost.certFile, ...localhost }
const writesPerCheck = count({ ci: 10, local: 10 })

export interface MixedClusterOptions {
  readonly release: EtcdRelease
  /** The server of that release. */
  readonly etcd: ServerProgram
  /** The program of the three initial members. */
  readonly first: ServerProgram
  readonly seed: number
}

/**
 * Three members of etcd-ts and one release of etcd, with mutual TLS, authentication and leases, and the operations that
 * replace one program by the other. Where an operation picks a member, it picks the one that has changed last.
 */
export class MixedCluster {
  readonly release: EtcdRelease
  readonly etcd: ServerProgram
  readonly #scope: Scope
  readonly #cluster: ClusterProcess
  readonly #leases: LeaseCheck
  readonly #random: SeededRandom
  /** One of the two new members is a learner. Which one alternates with the release and the seed. */
  readonly #learnerJoinsByLog: boolean
  #clients: { readonly registers: Workload; readonly writes: WriteLoad } | undefined
  /** The member that was last added, restarted or replaced. */
  #changed: ClusterMember | undefined

  private constructor(
    scope: Scope,
    options: MixedClusterOptions,
    cluster: ClusterProcess,
    leases: LeaseCheck,
  ) {
    this.release = options.release
    this.etcd = options.etcd
    this.#scope = scope
    this.#cluster = cluster
    this.#leases = leases
    this.#learnerJoinsByLog = (etcdReleases.indexOf(options.release) + options.seed) % 2 === 1
    this.#random = new SeededRandom(options.seed)
  }

  static async start(scope: Scope, options: MixedClusterOptions): Promise<MixedCluster> {
    const flags = (program: ServerProgram): string[] => flagsOf(options.release, program)
    const cluster = await ClusterProcess.start(scope, { program: options.first, flags, tls })
    await protect((await cluster.leader()).grpc)
    const mixed = new MixedCluster(scope, options, cluster, await LeaseCheck.start(cluster))
    await mixed.assertVersion(options.first === ours ? mixed.ourVersion : options.release)
    return mixed
  }

  /** The version of a cluster that etcd-ts has always led. */
  get ourVersion(): EtcdRelease {
    return this.release === '3.4' ? '3.4' : '3.5'
  }

  /**
   * Replaces a follower by a new member. The clients start when it has caught up: etcd 3.6 and later drop the first
   * entry of the log as soon as it has a hundred.
   */
  async joinByLog(program: ServerProgram): Promise<void> {
    const member = await this.#cluster.join({ program, learner: this.#learnerJoinsByLog })
    assert.equal(member.server.log.find(SNAPSHOT_APPLIED), undefined)
    this.#startClients()
    await this.#replaceFollowerBy(member)
  }

  /** Replaces a follower by a new member, after the first entry of the log is gone. */
  async joinBySnapshot(program: ServerProgram): Promise<void> {
    const { raftIndex } = await (await this.#cluster.leader()).status()
    await fill(this.#scope, this.#cluster, 2 * SNAPSHOT_COUNT - raftIndex)
    const member = await this.#cluster.join({ program, learner: !this.#learnerJoinsByLog })
    await member.server.log.waitFor(SNAPSHOT_APPLIED)
    await this.#replaceFollowerBy(member)
  }

  /** Transfers leadership to a member that runs `program`. */
  async lead(program: ServerProgram): Promise<void> {
    const member = this.#pick(program)
    if (member === (await this.#cluster.leader())) return
    // etcd 3.4 keeps checkpoints in memory only.
    if (this.release === '3.4') await this.#leases.checkpoint()
    await this.#cluster.moveLeader(member)
    await this.#leases.checkCheckpoint(member)
  }

  /** Keeps a follower down until it needs a snapshot, and restarts it once more when it has applied one. */
  async lagBehind(program: ServerProgram): Promise<void> {
    const leader = await this.#cluster.leader()
    const member = this.#pick(program)
    await member.kill()
    const kept = this.release === '3.4' && leader.program !== ours ? CATCH_UP_ENTRIES_34 : CATCH_UP_ENTRIES
    await fill(this.#scope, this.#cluster, kept + 2 * SNAPSHOT_COUNT)
    const from = member.server.log.lines.length
    await member.start()
    await member.server.log.waitFor(SNAPSHOT_APPLIED, { from })
    await this.#stopOrKill(member)
    await member.start()
    this.#changed = member
  }

  /** Starts `program` on the data directory of a member that runs the other program. */
  async replaceInPlace(program: ServerProgram): Promise<void> {
    const member = this.#pick(this.#otherThan(program))
    const { server } = member
    if (program === ours) await this.#stopOrKill(member)
    else {
      await member.stop()
      const [node, ...utl] = ourUtlCommand()
      const migrate = ['migrate', `--data-dir=${server.dataDir}`, `--target-version=${this.release}`]
      await promisify(execFile)(node!, [...utl, ...migrate])
    }
    server.program = program
    server.flags = flagsOf(this.release, program)
    await member.start()
    this.#changed = member
  }

  /** Removes each member that does not run `program`, the leader last, and adds one that does. */
  async replaceAll(program: ServerProgram): Promise<void> {
    const cluster = this.#cluster
    for (const old of [...(await cluster.followers()), await cluster.leader()]) {
      if (old.program === program) continue
      await cluster.remove(old)
      this.#changed = await cluster.join({ program })
    }
  }

  /** Waits until every member reports this cluster version. */
  async assertVersion(release: EtcdRelease): Promise<void> {
    for (const member of this.#cluster.members) {
      await eventually(`cluster version ${release} at ${member.name}`, WAIT_MS, async () => {
        return (await getVersion(member)).etcdcluster === `${release}.0` || undefined
      })
    }
  }

  /** Asserts, while the clients write, that the members agree on the members, permissions, leases and keys. */
  async check(): Promise<void> {
    const { members } = this.#cluster
    await this.#clients!.registers.acknowledged(writesPerCheck, WAIT_MS)
    await untilAnswered('permissions', () => checkPermissions(members, this.#changed!))
    await untilAnswered('leases', () => this.#leases.check(this.#changed!))
    await untilAnswered('members', () => this.#checkMembers())
    await untilAnswered('hashes', () => this.#checkHashes())
  }

  /** Stops the clients, and checks their history. @returns a summary */
  async finish(): Promise<string> {
    const { registers, writes } = this.#clients!
    await this.#leases.finish()
    await Promise.all([registers.stop(), writes.stop()])
    await this.#cluster.assertEqualHashes()
    for (const { endpoint } of this.#cluster.members) await writes.check(endpoint, 'w')
    const linearizable = checkRegisters(registers.history.calls)
    const { acknowledged } = writes.ledger.counts
    return `${registers.history.counts.answered} calls: ${linearizable}; ${acknowledged} acknowledged writes are present`
  }

  #startClients(): void {
    const endpoints = (): string[] =>
      this.#cluster.members.filter(({ isVoter, isUp }) => isVoter && isUp).map(({ endpoint }) => endpoint)
    const seed = this.#random.below(2 ** 30)
    this.#clients = {
      registers: Workload.start(this.#scope, {
        endpoints,
        tls,
        seed,
        step: registerSteps(3),
        clients: 3,
        pauseMsMax: 150,
      }),
      writes: WriteLoad.start(this.#scope, { endpoints, tls, seed, writers: 1, pauseMs: 100 }),
    }
  }

  async #replaceFollowerBy(member: ClusterMember): Promise<void> {
    if (!member.isVoter) await this.#promote(member)
    const followers = await this.#cluster.followers()
    await this.#cluster.remove(followers.find(({ program }) => program !== member.program)!)
    this.#changed = member
  }

  /** A follower forwards the request with the caller's token, which etcd 3.4 neither sends nor reads. */
  async #promote(learner: ClusterMember): Promise<void> {
    const cluster = this.#cluster
    assert.equal((await learner.status()).isLearner, true)
    const follower = (await cluster.followers()).findLast(({ isVoter }) => isVoter)!
    const through = this.release === '3.4' ? await cluster.leader() : follower
    through.grpc.token = await eventually('a token', WAIT_MS, () => signIn(through.grpc, 'root'))
    await cluster.promote(learner, through)
    through.grpc.token = undefined
  }

  async #stopOrKill(member: ClusterMember): Promise<void> {
    await (this.#random.chance(0.5) ? member.stop() : member.kill())
  }

  async #checkMembers(): Promise<void> {
    const { members } = this.#cluster
    const expected = members.map(({ id, name, server }) => `${id} ${name} ${server.clientUrl}`).sort()
    for (const { name, grpc } of members) {
      const list = await grpc.call(ClusterService.MemberList, {})
      const listed = list.members.map((each) => `${each.ID} ${each.name} ${each.clientURLs.join()}`)
      assert.deepEqual(listed.sort(), expected, `the members according to ${name}`)
    }
  }

  /** Compares the hashes at the current revision, and then compacts part of the history. */
  async #checkHashes(): Promise<void> {
    const key = toBytes('hashed')
    const revision = BigInt((await this.#cluster.call(KVService.Put, { key })).header!.revision)
    const hashes = new Map<string, number>()
    for (const { name, grpc, program } of this.#cluster.members) {
      // A linearizable read waits for the member to apply the revision.
      await grpc.call(KVService.Range, { key })
      const { hash } = await grpc.call(MaintenanceService.HashKV, { revision })
      hashes.set(`${name}, ${program.title}`, hash)
    }
    assert.equal(new Set(hashes.values()).size, 1, `the stores differ: ${JSON.stringify([...hashes])}`)
    await this.#changed!.grpc.call(KVService.Compact, { revision: revision - 1n, physical: true })
  }

  #pick(program: ServerProgram): ClusterMember {
    const member = [this.#changed, ...this.#cluster.members].find((each) => each?.program === program)
    assert.ok(member !== undefined, `no member runs ${program.title}`)
    return member
  }

  #otherThan(program: ServerProgram): ServerProgram {
    return program === ours ? this.etcd : ours
  }
}

/** Repeats a check if one of its requests fails, as any may during an election. A failed assertion is final. */
async function untilAnswered(what: string, check: () => Promise<void>): Promise<void> {
  await eventually(`the check of ${what}`, WAIT_MS, () => check().then(() => true))
}

/** The flags of the release, which etcd-ts gets too: a short log, lease checkpoints, and membership changes without delay. */
function flagsOf(release: EtcdRelease, program: ServerProgram): string[] {
  const common = [QUICK_PASSWORDS, '--strict-reconfig-check=false', `--snapshot-count=${SNAPSHOT_COUNT}`]
  const catchUp = `snapshot-catchup-entries=${CATCH_UP_ENTRIES}`
  const checkpoint = '--experimental-enable-lease-checkpoint'
  switch (release) {
    case '3.4':
      return [
        ...common,
        checkpoint,
        // The default of later releases. Without it a restarted member may depose the leader that a step has chosen.
        '--pre-vote',
        ...(program === ours ? [`--${catchUp}`, '--cluster-version-max=3.4'] : []),
      ]
    case '3.5':
      return [...common, `--experimental-${catchUp}`, checkpoint, `${checkpoint}-persist`]
    case '3.6':
    case '3.7':
      return [...common, `--${catchUp}`, '--feature-gates=LeaseCheckpoint=true,LeaseCheckpointPersist=true']
  }
}
