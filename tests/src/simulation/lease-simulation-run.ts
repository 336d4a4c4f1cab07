/** Runs clients that hold leases of a simulated cluster, watches the keys, and checks both. */
import { isDeepStrictEqual } from 'node:util'
import { etcdserverpb } from '@etcd-ts/api'
import { Code } from '@etcd-ts/grpc'
import {
  HistoryError,
  type LeaseCall,
  type LeaseReport,
  type SeededRandom,
  type UnaryMethod,
  type WatchAnswer,
  checkLeases,
  seenRevisions,
  toBytes,
  watchAnswer,
  watchCreate,
} from '@etcd-ts/testkit'
import { CLOCK_SPEED_MAX, CLOCK_SPEED_MIN, type ClusterOptions, SimCluster } from './sim-cluster.ts'
import type { Node } from './sim-node.ts'
import { disturb } from './troubles.ts'
import type { OpenStream, RunningMember } from './running-member.ts'

const { LeaseGrant, LeaseKeepAlive, LeaseLeases, LeaseRevoke, LeaseTimeToLive } = etcdserverpb.LeaseService
const { Put } = etcdserverpb.KVService
const { Watch } = etcdserverpb.WatchService

const HOLDERS = 6
const DISTURBANCE_MS = 15_000
const TTL_S_MAX = 6
const LOOK_MS = 50
const ANSWER_MS_MAX = 8_000
const LATE_MS_MAX = 5_000

export class LeaseSimulation {
  readonly cluster: SimCluster
  readonly random: SeededRandom
  readonly calls: LeaseCall[] = []
  readonly #watches: readonly NodeWatch[]
  readonly #clockSpeedMax: number
  readonly #held = new Set<bigint>()
  #isOver = false
  #keys = 0

  constructor(seed: number, options: ClusterOptions = {}) {
    this.cluster = new SimCluster(seed, { members: 3, ...options })
    this.random = this.cluster.random.fork()
    this.#clockSpeedMax = options.time === undefined ? CLOCK_SPEED_MAX : (options.time.speed ?? 1)
    this.#watches = this.cluster.nodes.map((node) => new NodeWatch(this.cluster, node))
  }

  /** Clients hold leases during and after the faults, and then release them. @throws HistoryError */
  async survive(): Promise<LeaseReport> {
    const { cluster } = this
    try {
      await this.start()
      const holders = Array.from({ length: HOLDERS }, () => this.#hold())
      await disturb(cluster, DISTURBANCE_MS)
      await cluster.rejoin()
      await cluster.pass(DISTURBANCE_MS / 3)
      this.#isOver = true
      await cluster.settle('the end of all holders', Promise.all(holders))
      await this.untilNoneIsLeft(TTL_S_MAX / CLOCK_SPEED_MIN)
      const spreadMs = TTL_S_MAX * 1000 * (1 / CLOCK_SPEED_MIN - 1 / CLOCK_SPEED_MAX)
      return await this.check(2 * DISTURBANCE_MS + spreadMs)
    } finally {
      await cluster.close()
    }
  }

  /** Starts all members, and waits until they have formed a cluster. */
  async start(): Promise<void> {
    this.cluster.found()
    await this.cluster.until('a cluster', () => this.cluster.isOne())
    for (const watch of this.#watches) void watch.run()
  }

  /** Advances the clock quickly through a long idle period. */
  async passFast(ms: number): Promise<void> {
    await this.cluster.clock.advance(ms)
    await this.cluster.pass(1)
  }

  /** Advances the clock until a request to the leader has completed. */
  withLeader<Result>(work: (leader: Node) => Promise<Result>): Promise<Result> {
    const { leader } = this.cluster
    if (leader === undefined) throw new Error('nobody leads')
    return this.cluster.settle('an answer', work(leader))
  }

  /**
   * Advances the clock until no member has any lease.
   * @throws HistoryError if that takes longer than `secondsMax`
   */
  async untilNoneIsLeft(secondsMax: number): Promise<void> {
    const { cluster } = this
    const giveUpMs = cluster.clock.monotonicMs() + secondsMax * 1000 + LATE_MS_MAX
    for (;;) {
      const asked = Promise.all(cluster.nodes.map((node) => this.leases(node)))
      const lists = await cluster.settle('the leases', asked)
      if (lists.every((list) => list?.length === 0)) return
      if (cluster.clock.monotonicMs() > giveUpMs)
        throw new HistoryError(`leases are left: ${lists.join('; ')}`)
      await cluster.pass(100)
    }
  }

  /** Checks the recorded history. All clients must have stopped, and all members must be up. */
  async check(lateMsMax: number): Promise<LeaseReport> {
    const { cluster } = this
    const hashes = []
    for (const { running } of cluster.nodes) {
      if (running === undefined) throw new Error('a member is down')
      hashes.push(await cluster.settle('a hash', running.member.store.hashKv(0n)))
    }
    for (const hash of hashes) {
      if (!isDeepStrictEqual(hash, hashes[0])) throw new HistoryError('the stores of members differ')
    }
    const revision = cluster.leader?.running?.member.store.revision ?? 0
    await cluster.until('all watches', () => this.#watches.every(({ seenTo }) => seenTo >= revision))
    return checkLeases(this.calls, {
      seen: new Map(this.#watches.map(({ node, answers }) => [node.name, seenRevisions(answers)])),
      lateMsMax,
      endMs: cluster.clock.monotonicMs(),
    })
  }

  // ---- calls ----

  async grant(node: Node, ttl: number): Promise<bigint | undefined> {
    const calledMs = this.cluster.clock.monotonicMs()
    const reply = await this.#call(node, LeaseGrant, { TTL: BigInt(ttl) })
    if (reply?.response === undefined) return undefined
    const { ID, TTL, header } = reply.response
    this.#record('grant', ID, calledMs, Number(TTL), header)
    return ID
  }

  async put(node: Node, key: string, lease: bigint): Promise<void> {
    await this.#call(node, Put, { key: toBytes(key), lease })
  }

  async revoke(node: Node, leaseId: bigint): Promise<void> {
    const calledMs = this.cluster.clock.monotonicMs()
    const reply = await this.#call(node, LeaseRevoke, { ID: leaseId })
    const isGone = reply?.code === Code.Ok || reply?.code === Code.NotFound
    this.#record('revoke', leaseId, calledMs, isGone ? 0 : undefined, undefined)
  }

  /** @returns the granted TTL in seconds, 0 if the lease does not exist, or undefined if there was no response */
  renew(node: Node, leaseId: bigint): Promise<number | undefined> {
    const { clock } = this.cluster
    const calledMs = clock.monotonicMs()
    return new Promise((resolve) => {
      // A member that does not serve these streams ends them synchronously, while they are being opened.
      let stream: OpenStream | undefined
      const answered = (response?: etcdserverpb.LeaseKeepAliveResponse): void => {
        timer.cancel()
        stream?.cancel()
        const ttl = response === undefined ? undefined : Number(response.TTL)
        this.#record('renew', leaseId, calledMs, ttl, response?.header)
        resolve(ttl)
      }
      const timer = clock.setTimer(ANSWER_MS_MAX, () => answered())
      stream = node.running?.open(
        LeaseKeepAlive.path,
        (message) => answered(LeaseKeepAlive.response.decode(message)),
        () => answered(),
      )
      stream?.send(LeaseKeepAlive.request.encode({ ID: leaseId }))
    })
  }

  /** A lease's remaining TTL in seconds, -1 if it does not exist, or undefined if there was no response. */
  async timeToLive(node: Node, leaseId: bigint): Promise<number | undefined> {
    const reply = await this.#call(node, LeaseTimeToLive, { ID: leaseId })
    return reply?.response === undefined ? undefined : Number(reply.response.TTL)
  }

  /** A member's leases, or undefined if there was no response. */
  async leases(node: Node): Promise<bigint[] | undefined> {
    const reply = await this.#call(node, LeaseLeases, {})
    return reply?.response?.leases.map(({ ID }) => ID)
  }

  /** @returns undefined if there was no response */
  async #call<Request, RequestInit, Response, ResponseInit>(
    { running }: Node,
    { path, request, response }: UnaryMethod<Request, RequestInit, Response, ResponseInit>,
    init: RequestInit,
  ): Promise<{ readonly code: number; readonly response?: Response } | undefined> {
    const reply = await running?.call(path, request.encode(init))
    if (reply === undefined) return undefined
    const { code } = reply.status
    return code === Code.Ok ? { code, response: response.decode(reply.bytes) } : { code }
  }

  /** Clocks run at different rates, so a TTL is guaranteed only as measured by the fastest one. */
  #record(
    kind: LeaseCall['kind'],
    leaseId: bigint,
    calledMs: number,
    ttl: number | undefined,
    header: etcdserverpb.ResponseHeader | undefined,
  ): void {
    const endedMs = this.cluster.clock.monotonicMs()
    const revision = header?.revision ?? 0
    const promised = ttl === undefined ? undefined : ttl / this.#clockSpeedMax
    this.calls.push({ kind, leaseId, calledMs, endedMs, ttl: promised, revision })
  }

  // ---- holders ----

  /** Repeatedly grants a lease, renews it for a while, and then revokes it or lets it expire. */
  async #hold(): Promise<void> {
    const { random, cluster } = this
    while (!this.#isOver) {
      await cluster.clock.sleep(random.below(300))
      const leaseId = await this.#withMember((node) => this.grant(node, random.between(1, TTL_S_MAX)))
      if (leaseId === undefined) continue
      this.#held.add(leaseId)
      const keys = Array.from({ length: random.between(1, 3) }, () => `key ${this.#keys++}`)
      for (const key of keys.toReversed()) await this.#withMember((node) => this.put(node, key, leaseId))
      for (let renewals = random.below(6); renewals > 0 && !this.#isOver; renewals--) {
        await cluster.clock.sleep(random.below(2000))
        const ttl = await this.#withMember((node) => this.renew(node, leaseId))
        if (ttl === 0) break
        if (!random.chance(0.2)) continue
        const other = random.pick([...this.#held])
        await this.#withMember((node) => this.put(node, random.pick(keys), other))
      }
      this.#held.delete(leaseId)
      if (random.chance(0.4)) await this.#withMember((node) => this.revoke(node, leaseId))
    }
  }

  async #withMember<Result>(work: (node: Node) => Promise<Result>): Promise<Result | undefined> {
    const { serving } = this.cluster
    return serving.length === 0 ? undefined : work(this.random.pick(serving))
  }
}

/** Watches one member's store, across restarts. */
class NodeWatch {
  readonly node: Node
  readonly answers: WatchAnswer[] = []
  /** The last revision received. */
  seenTo = 1
  readonly #cluster: SimCluster
  #running: RunningMember | undefined

  constructor(cluster: SimCluster, node: Node) {
    this.#cluster = cluster
    this.node = node
  }

  /** Opens a stream after each start of the member. */
  async run(): Promise<void> {
    for (;;) {
      const { running } = this.node
      if (running !== this.#running && running !== undefined) this.#open(running)
      await this.#cluster.clock.sleep(LOOK_MS)
    }
  }

  #open(running: RunningMember): void {
    this.#running = running
    const stream = running.open(
      Watch.path,
      (message) => this.#receive(Watch.response.decode(message)),
      () => (this.#running = undefined),
    )
    const ask = { key: '\0', rangeEnd: '\0', startRevision: this.seenTo + 1 }
    stream.send(Watch.request.encode(watchCreate(ask)))
  }

  #receive(response: etcdserverpb.WatchResponse): void {
    if (response.canceled) throw new Error(`a watch was canceled: ${response.cancelReason}`)
    const answer = { ...watchAnswer(response), receivedMs: this.#cluster.clock.monotonicMs() }
    this.answers.push(answer)
    this.seenTo = answer.events.at(-1)?.kv.modRevision ?? this.seenTo
  }
}
