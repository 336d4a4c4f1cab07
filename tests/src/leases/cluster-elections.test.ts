// @tier long
// Candidates campaign through all members while one member is killed. Every reported winner really led, and observers
// see exactly those leaders, in order.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { v3electionpb } from '@etcd-ts/api'
import {
  type ClusterMember,
  type ClusterProcess,
  GrpcError,
  LeaseClient,
  LeaseKeeper,
  type Scope,
  SeededRandom,
  type SeenRevision,
  WatchRecorder,
  count,
  eventually,
  firstSeed,
  freeAfter,
  fromBytes,
  seenRevisions,
  toBytes,
} from '@etcd-ts/testkit'
import { startCluster } from '../common/cluster-faults.ts'

const reigns = count({ ci: 6, local: 4 })
const CANDIDATES = 4
const TTL = 2
const NAME = 'election'
const CAMPAIGN_TIMEOUT_MS = 120_000
/** One winner in this many does not resign, so its successor must wait for the lease to expire. */
const WINS_PER_DEATH = 25
const PAUSE_AFTER_FAILURE_MS = 30
const { Campaign, Observe, Proclaim, Resign } = v3electionpb.ElectionService

/** One client for each member of a cluster. */
class Clients {
  readonly #cluster: ClusterProcess
  readonly #clients = new Map<ClusterMember, LeaseClient>()

  constructor(scope: Scope, cluster: ClusterProcess) {
    this.#cluster = cluster
    for (const member of cluster.members) this.#clients.set(member, new LeaseClient(member.endpoint))
    freeAfter(scope, () => {
      for (const client of this.#clients.values()) client.close()
    })
  }

  get all(): LeaseClient[] {
    return [...this.#clients.values()]
  }

  /** The client of any member that is up. */
  pick(random: SeededRandom): LeaseClient {
    const member = random.pick(this.#cluster.members.filter(({ isUp }) => isUp))
    return this.#clients.get(member) ?? assert.fail(`${member.name} has no client`)
  }
}

/**
 * @returns no leader if the candidate's lease has expired
 * @throws any other error
 */
function withoutLease(error: unknown): { readonly leader: undefined } {
  if (error instanceof GrpcError && error.text === 'etcdserver: requested lease not found')
    return { leader: undefined }
  throw error
}

/**
 * Campaigns again and again. After each victory it changes the value, and then resigns or lets its lease end.
 * @param won records a victory and returns the number of victories so far
 */
async function campaign(
  scope: Scope,
  clients: Clients,
  random: SeededRandom,
  isOver: () => boolean,
  won: (revision: number) => number,
): Promise<void> {
  while (!isOver()) {
    const keeper = LeaseKeeper.start(scope, { clients: clients.all })
    try {
      const lease = await clients.pick(random).grant({ ttl: TTL })
      keeper.keep(lease)
      const request = { name: toBytes(NAME), lease: lease.leaseId, value: toBytes('first') }
      // A candidate whose member fails continues through another, and keeps its position in the queue.
      const { leader } = await eventually('to win', CAMPAIGN_TIMEOUT_MS, () => {
        return clients
          .pick(random)
          .grpc.call(Campaign, request, { timeoutMs: CAMPAIGN_TIMEOUT_MS })
          .catch(withoutLease)
      })
      // On a busy machine, its lease may expire while it is still queued.
      if (leader === undefined) continue
      const wins = won(Number(leader.rev))
      await clients.pick(random).grpc.call(Proclaim, { leader, value: toBytes('second') })
      if (wins % WINS_PER_DEATH !== 0) await clients.pick(random).grpc.call(Resign, { leader })
    } catch (error) {
      if (!(error instanceof GrpcError)) throw error
      await new Promise((resolve) => setTimeout(resolve, PAUSE_AFTER_FAILURE_MS))
    } finally {
      await keeper.stop()
    }
  }
}

/** A leader that an observer has seen. */
interface Told {
  readonly key: string
  readonly createRevision: number
  readonly modRevision: number
}

/** Observes through one member, and opens a new stream when one breaks. Each stream fills a list of its own. */
function observe(scope: Scope, member: ClusterMember, told: Told[][]): void {
  const client = new LeaseClient(member.endpoint)
  let close = (): void => {}
  let isOver = false
  const open = (): void => {
    const list: Told[] = []
    told.push(list)
    const stream = client.grpc.open(Observe, ({ kv }) => {
      assert.ok(kv !== undefined)
      list.push({ key: fromBytes(kv.key), createRevision: kv.createRevision, modRevision: kv.modRevision })
    })
    stream.send({ name: toBytes(NAME) })
    stream.halfClose()
    close = () => stream.cancel()
    void stream.ended.then(async () => {
      if (!isOver) await client.grpc.connected(CAMPAIGN_TIMEOUT_MS).catch(() => undefined)
      if (!isOver) open()
    })
  }
  open()
  freeAfter(scope, () => {
    isOver = true
    close()
    client.close()
  })
}

/** The create revisions of the leaders' keys, in order, worked out from the events of the store. */
function leadersOf(seen: readonly SeenRevision[]): number[] {
  const candidates = new Map<string, number>()
  const leaders: number[] = []
  for (const { revision, events } of seen) {
    for (const event of events) {
      if (event.kind === 'delete') candidates.delete(event.key)
      else if (!candidates.has(event.kv.key)) candidates.set(event.kv.key, revision)
    }
    const leader = Math.min(...candidates.values())
    if (leader !== leaders.at(-1) && leader !== Infinity) leaders.push(leader)
  }
  return leaders
}

void test(`${2 * reigns} elections are won, and a member is killed (seed ${firstSeed})`, async (t) => {
  const random = new SeededRandom(firstSeed)
  const cluster = await startCluster(t)
  const [watched] = await cluster.followers()
  assert.ok(watched !== undefined)
  const recorder = new WatchRecorder(t, { endpoints: () => [watched.endpoint] })
  const watch = await recorder.watching(watched.name, { key: '\0', rangeEnd: '\0', startRevision: 1 })
  const told: Told[][] = []
  for (const member of cluster.members) observe(t, member, told)
  const clients = new Clients(t, cluster)
  const winners: number[] = []
  let isOver = false
  const campaigns = Array.from({ length: CANDIDATES }, () =>
    campaign(
      t,
      clients,
      random.fork(),
      () => isOver,
      (revision) => winners.push(revision),
    ),
  )
  freeAfter(t, async () => {
    isOver = true
    await Promise.allSettled(campaigns)
  })
  const moreWinners = (): Promise<true> => {
    const enough = winners.length + reigns
    return eventually(`${reigns} winners`, CAMPAIGN_TIMEOUT_MS, () =>
      Promise.resolve(winners.length >= enough ? true : undefined),
    )
  }
  await moreWinners()
  const leader = await cluster.leader()
  await leader.kill()
  await moreWinners()
  await leader.start()
  isOver = true
  await Promise.all(campaigns)

  const { revision } = await cluster.assertEqualHashes()
  await recorder.until('all to be watched', () => watch.nextRevision > revision)
  const leaders = leadersOf(seenRevisions(watch.answers))
  assert.equal(new Set(winners).size, winners.length, 'no key wins twice')
  for (const winner of winners) assert.ok(leaders.includes(winner), `${winner} has won and never led`)
  for (const list of told) {
    for (const [i, { createRevision, modRevision }] of list.entries()) {
      assert.ok(leaders.includes(createRevision), `${createRevision} was told and never led`)
      const before = list[i - 1]
      if (before === undefined) continue
      const isNext = before.createRevision < createRevision
      const isSame = before.createRevision === createRevision && before.modRevision < modRevision
      assert.ok(isNext || isSame, `${modRevision} was told after ${before.modRevision}`)
    }
  }
  assert.ok(told.flat().length > 0)
  t.diagnostic(
    `${winners.length} winners, ${leaders.length} leaders, ${told.flat().length} answers to observers`,
  )
})
