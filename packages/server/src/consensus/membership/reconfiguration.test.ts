import assert from 'node:assert/strict'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { type TestContext, test } from 'node:test'
import { ApiError, type ErrorReason, raftpb } from '@etcd-ts/api'
import { type Member, addedMemberId } from '@etcd-ts/data-dir'
import type { ConfChange } from '@etcd-ts/raft'
import { unusedParts } from '../../transport/peer/testing/unused-parts.ts'
import { silentLogger } from '../../common/log/index.ts'
import { createMetrics } from '../../common/metrics/index.ts'
import { peerEndpoints } from '../../transport/peer/endpoints.ts'
import { systemPeerHttp } from '../../transport/peer/system-peer-http.ts'
import { noTls, parseUrl } from '../../common/config/index.ts'
import type { SecretsConfig } from './peer-secrets.ts'
import type { Cluster } from './cluster.ts'
import { Reconfiguration, type ReconfigurationParts } from './reconfiguration.ts'
import { sampleCluster, sampleMember } from './testing/sample-cluster.ts'
import { SteppingClock } from './testing/stepping-clock.ts'
import { failingBarrier } from '../../common/log/testing/failing-barrier.ts'

interface World {
  readonly reconfiguration: Reconfiguration
  readonly proposed: Omit<ConfChange, 'id'>[]
  readonly metrics: ReturnType<typeof createMetrics>
  readonly clock: SteppingClock
}

type Loop = ReconfigurationParts['loop']

interface WorldOptions {
  readonly memberId?: bigint
  readonly isStrict?: boolean
  readonly hasAuth?: boolean
  readonly secrets?: Partial<SecretsConfig>
  readonly hasEtcd?: boolean
  readonly loop?: Loop
  readonly tasks?: ReconfigurationParts['tasks']
  readonly activeSinceMs?: (id: bigint) => number | undefined
  readonly peerHttp?: ReconfigurationParts['peerHttp']
  /** If set, every proposal fails with this error. */
  readonly refusal?: ApiError
}

/** Member 1 as the leader of `cluster`, with long-established connections to all peers. */
function world(cluster: Cluster, options: WorldOptions = {}): World {
  const proposed: Omit<ConfChange, 'id'>[] = []
  const metrics = createMetrics({ extensive: false })
  const clock = new SteppingClock()
  const reconfiguration = new Reconfiguration({
    memberId: options.memberId ?? 1n,
    authStore: { isEnabled: options.hasAuth ?? false },
    cluster,
    clock,
    logger: silentLogger,
    metrics,
    peerHttp: options.peerHttp ?? { request: () => assert.fail('nobody is to be asked') },
    config: {
      strictReconfigCheck: options.isStrict ?? true,
      maxLearners: 2,
      listenClientUrls: [],
      clientTls: noTls,
      peerTls: noTls,
      ...options.secrets,
    },
    peerReleases: { releaseOf: () => ({ version: '3.7.4', isEtcdTs: options.hasEtcd !== true }) },
    requestTimeoutMs: 7000,
    tasks: options.tasks ?? { isStopped: false },
    loop: options.loop ?? leading(cluster),
    transport: { activeSinceMs: options.activeSinceMs ?? (() => 0) },
    proposer: {
      confChange: <Result>(change: Omit<ConfChange, 'id'>) => {
        proposed.push(change)
        if (options.refusal !== undefined) return Promise.reject(options.refusal)
        return Promise.resolve(cluster.members() as Result)
      },
    },
  })
  return { reconfiguration, proposed, metrics, clock }
}

/** The loop of a leader that has applied everything. */
function leading(cluster: Cluster): Loop {
  return {
    leader: 1n,
    isLeader: true,
    committedIndex: 10,
    appliedIndex: 10,
    catchUp: () => Promise.resolve(),
    matchOf: (id) => (cluster.member(id) === undefined ? undefined : 100),
  }
}

const unstarted = { name: '', clientUrls: [] }
const three = (): Member[] => [1n, 2n, 3n].map((id) => sampleMember(id))
const only = (ids: readonly bigint[]) => (id: bigint) => (ids.includes(id) ? 0 : undefined)

const URLS = ['http://new:2380']

const additions: {
  readonly name: string
  readonly members: readonly Member[]
  readonly active?: readonly bigint[]
  readonly isLearner?: boolean
  readonly urls?: readonly string[]
  readonly isStrict?: boolean
  readonly refused: ErrorReason | undefined
}[] = [
  { name: 'a second member is taken', members: [sampleMember(1n)], active: [], refused: undefined },
  {
    name: 'a second voter is taken while a learner has not started',
    members: [sampleMember(1n), sampleMember(2n, { ...unstarted, isLearner: true })],
    active: [],
    refused: undefined,
  },
  {
    name: 'a third member is taken when both others run',
    members: [sampleMember(1n), sampleMember(2n)],
    refused: undefined,
  },
  {
    name: 'a third member is rejected until the second has started',
    members: [sampleMember(1n), sampleMember(2n, unstarted)],
    refused: 'memberNotEnoughStarted',
  },
  {
    name: 'without the strict check that is taken',
    members: [sampleMember(1n), sampleMember(2n, unstarted)],
    isStrict: false,
    refused: undefined,
  },
  {
    name: 'a learner needs no started members',
    members: [sampleMember(1n), sampleMember(2n, unstarted)],
    isLearner: true,
    refused: undefined,
  },
  {
    name: 'a learner is rejected while too few members are connected',
    members: three(),
    active: [2n],
    isLearner: true,
    refused: 'unhealthy',
  },
  {
    name: 'a fourth member needs three connected ones',
    members: three(),
    active: [2n],
    refused: 'unhealthy',
  },
  { name: 'a fourth member is taken when three are connected', members: three(), refused: undefined },
  {
    name: 'a sixth member does not need all five connected',
    members: [...three(), sampleMember(4n), sampleMember(5n)],
    active: [2n, 3n, 4n],
    refused: undefined,
  },
  { name: 'a member without URLs is rejected', members: three(), urls: [], refused: 'memberBadUrls' },
  {
    name: 'a URL with a path is rejected before the cluster is checked',
    members: [sampleMember(1n), sampleMember(2n, unstarted)],
    urls: ['http://a:1/path'],
    refused: 'memberBadUrls',
  },
  {
    name: 'a URL without a port is rejected',
    members: three(),
    urls: ['http://a'],
    refused: 'memberBadUrls',
  },
]

for (const { name, members, active, isLearner = false, urls = URLS, isStrict = true, refused } of additions) {
  void test(name, async () => {
    const { reconfiguration, proposed } = world(sampleCluster(...members), {
      isStrict,
      ...(active === undefined ? {} : { activeSinceMs: only(active) }),
    })
    const adding = reconfiguration.add(urls, isLearner)
    if (refused !== undefined) await assert.rejects(adding, new ApiError(refused))
    else await adding
    assert.equal(proposed.length, refused === undefined ? 1 : 0)
  })
}

void test('the removal of the last voter is not proposed, even without the strict check', async () => {
  const cluster = sampleCluster(sampleMember(1n), sampleMember(2n, { isLearner: true }))
  const { reconfiguration, proposed } = world(cluster, { isStrict: false })
  await assert.rejects(reconfiguration.remove(1n), new ApiError('memberNotEnoughStarted'))
  assert.deepEqual(proposed, [])
})

void test('an added member has the id of its URLs and the second, and is proposed as etcd proposes it', async () => {
  const { reconfiguration, proposed, clock } = world(sampleCluster(...three()), { hasEtcd: true })
  clock.nowMs = 1_795_402_748_999
  const { member } = await reconfiguration.add([' http://b:1', 'http://a:1 '], true)
  assert.equal(member.id, addedMemberId(['http://a:1', 'http://b:1'], 1_795_402_748))
  assert.deepEqual(proposed, [
    {
      type: raftpb.ConfChangeType.ConfChangeAddLearnerNode,
      nodeId: member.id,
      context: Buffer.from(`{"id":${member.id},"peerURLs":["http://a:1","http://b:1"],"isLearner":true}`),
    },
  ])
})

void test('a connection of four seconds is not relied on yet', async () => {
  const { reconfiguration } = world(sampleCluster(...three()), { activeSinceMs: () => 996_000 })
  await assert.rejects(reconfiguration.add(URLS, false), new ApiError('unhealthy'))
})

const removals: {
  readonly name: string
  readonly members: readonly Member[]
  readonly id: bigint
  readonly active?: readonly bigint[]
  readonly refused: ErrorReason | undefined
}[] = [
  { name: 'the last member stays', members: [sampleMember(1n)], id: 1n, refused: 'memberNotEnoughStarted' },
  {
    name: 'one of two goes, when both run',
    members: [sampleMember(1n), sampleMember(2n)],
    id: 2n,
    refused: undefined,
  },
  {
    name: 'an unknown member is left for apply to reject',
    members: three(),
    id: 9n,
    refused: undefined,
    active: [2n, 3n],
  },
  {
    name: 'a learner goes without checks',
    members: [sampleMember(1n), sampleMember(2n, { isLearner: true })],
    id: 2n,
    active: [],
    refused: undefined,
  },
  {
    name: 'one that is down goes',
    members: three(),
    id: 3n,
    active: [2n],
    refused: undefined,
  },
  {
    name: 'one that is up stays while another one is down',
    members: three(),
    id: 2n,
    active: [2n],
    refused: 'unhealthy',
  },
  {
    name: 'a started one stays while another one has not started',
    members: [sampleMember(1n), sampleMember(2n, unstarted), sampleMember(3n)],
    id: 3n,
    refused: 'memberNotEnoughStarted',
  },
  {
    name: 'the leader itself goes, when all are up',
    members: three(),
    id: 1n,
    refused: undefined,
  },
]

for (const { name, members, id, active, refused } of removals) {
  void test(name, async () => {
    const { reconfiguration, proposed } = world(
      sampleCluster(...members),
      active === undefined ? {} : { activeSinceMs: only(active) },
    )
    const removing = reconfiguration.remove(id)
    if (refused !== undefined) await assert.rejects(removing, new ApiError(refused))
    else await removing
    const change = { type: raftpb.ConfChangeType.ConfChangeRemoveNode, nodeId: id, context: undefined }
    assert.deepEqual(proposed, refused === undefined ? [change] : [])
  })
}

void test('an update needs valid URLs unless the cluster has a single member', async () => {
  const alone = world(sampleCluster(sampleMember(1n)))
  await alone.reconfiguration.update(1n, [])
  assert.equal(Buffer.from(alone.proposed[0]?.context ?? []).toString(), '{"id":1,"peerURLs":null}')
  const together = world(sampleCluster(...three()))
  await assert.rejects(together.reconfiguration.update(2n, ['nonsense']), new ApiError('memberBadUrls'))
  await together.reconfiguration.update(2n, ['http://z:1', 'http://a:1'])
  assert.equal(
    Buffer.from(together.proposed[0]?.context ?? []).toString(),
    '{"id":2,"peerURLs":["http://z:1","http://a:1"]}',
  )
})

void test('an update of a learner says that it is one, for members that would forget it', async () => {
  const { reconfiguration, proposed } = world(sampleCluster(...three(), learner))
  await reconfiguration.update(4n, ['http://a:1'])
  assert.equal(
    Buffer.from(proposed[0]?.context ?? []).toString(),
    '{"id":4,"peerURLs":["http://a:1"],"isLearner":true}',
  )
})

const learner = sampleMember(4n, { isLearner: true })
const matches = (learnerMatch: number) => (id: bigint) =>
  id === 4n ? learnerMatch : id < 4n ? 100 : undefined

const promotions: {
  readonly name: string
  readonly members: readonly Member[]
  readonly id: bigint
  readonly match: number
  readonly refused: ErrorReason | undefined
}[] = [
  {
    name: 'a learner with nine tenths of the log is promoted',
    members: [...three(), learner],
    id: 4n,
    match: 90,
    refused: undefined,
  },
  {
    name: 'a learner with less is not ready',
    members: [...three(), learner],
    id: 4n,
    match: 89,
    refused: 'learnerNotReady',
  },
  {
    name: 'a member that raft does not know is not found',
    members: three(),
    id: 9n,
    match: 100,
    refused: 'memberNotFound',
  },
  {
    name: 'a learner is not promoted while too few voters have started',
    members: [sampleMember(1n), sampleMember(2n, unstarted), sampleMember(3n, unstarted), learner],
    id: 4n,
    match: 100,
    refused: 'memberNotEnoughStarted',
  },
  {
    name: 'a learner counts as a started voter',
    members: [sampleMember(1n), sampleMember(4n, { isLearner: true, ...unstarted })],
    id: 4n,
    match: 100,
    refused: undefined,
  },
]

for (const { name, members, id, match, refused } of promotions) {
  void test(name, async () => {
    const cluster = sampleCluster(...members)
    const { reconfiguration, proposed, metrics } = world(cluster, {
      loop: { ...leading(cluster), matchOf: matches(match) },
    })
    const promoting = reconfiguration.promote(id)
    if (refused !== undefined) await assert.rejects(promoting, new ApiError(refused))
    else await promoting
    assert.equal(metrics.server.learnerPromoteSuccesses, refused === undefined ? 1 : 0)
    assert.equal(metrics.server.learnerPromoteFailures.samples().length, refused === undefined ? 0 : 1)
    if (refused !== undefined) return
    assert.equal(
      Buffer.from(proposed[0]?.context ?? []).toString(),
      `{"id":${id},"peerURLs":null,"isPromote":true}`,
    )
  })
}

void test('a promotion waits for apply, for a second', async () => {
  const cluster = sampleCluster(...three(), learner)
  const loop = { ...leading(cluster), appliedIndex: 8 }
  const { reconfiguration, clock } = world(cluster, { loop })
  await assert.rejects(reconfiguration.promote(4n), new ApiError('timeoutWaitAppliedIndex'))
  clock.onSleep = () => {
    loop.appliedIndex++
  }
  await reconfiguration.promote(4n)
  assert.equal(loop.appliedIndex, 10)
})

/** A leader that serves its peer endpoints, and a follower that knows its URL. */
async function follower(context: TestContext, refusal?: ApiError, hasAuth = false): Promise<Reconfiguration> {
  const server = createServer()
  await new Promise<void>((resolve) => {
    server.listen(0, '127.0.0.1', resolve)
  })
  context.after(() => server.close())
  const { port } = server.address() as AddressInfo
  const leader = sampleMember(1n, { peerUrls: ['http://127.0.0.1:1', `http://127.0.0.1:${port}`] })
  const cluster = sampleCluster(leader, sampleMember(2n), learner)
  const { reconfiguration } = world(cluster, {
    loop: { ...leading(cluster), matchOf: matches(100) },
    ...(refusal === undefined ? {} : { refusal }),
  })
  const handle = peerEndpoints({
    barrier: failingBarrier,
    cluster,
    store: {
      revision: 1,
      compactedRevision: -1,
      compactionHashes: () => [],
      hashKv: () => assert.fail('no hash was asked for'),
    },
    reconfiguration,
    logger: silentLogger,
    ...unusedParts,
    loop: { appliedIndex: 0, catchUp: () => Promise.resolve() },
  })
  server.on('request', (request, response) => assert.ok(handle(request, response)))
  return world(cluster, {
    memberId: 2n,
    hasAuth,
    loop: { ...leading(cluster), isLeader: false, matchOf: () => undefined },
    peerHttp: systemPeerHttp(undefined),
  }).reconfiguration
}

void test('a follower has the leader promote, at the URL that works', async (context) => {
  const reconfiguration = await follower(context)
  const members = await reconfiguration.promote(4n)
  assert.deepEqual(
    members.map((member) => member.id),
    [1n, 2n, 4n],
  )
})

for (const reason of ['learnerNotReady', 'memberNotLearner', 'memberNotFound'] as const) {
  void test(`a follower hands on the leader's ${reason}`, async (context) => {
    const reconfiguration = await follower(context, new ApiError(reason))
    await assert.rejects(reconfiguration.promote(4n), new ApiError(reason))
  })
}

void test('a follower retries other leader failures until its deadline', async (context) => {
  const reconfiguration = await follower(context, new ApiError('memberNotEnoughStarted'))
  await assert.rejects(reconfiguration.promote(4n), new ApiError('timeout'))
})

void test('with authentication enabled, a follower fails immediately if an etcd leader rejects its request', async (context) => {
  // etcd's error for a request without a user.
  const reconfiguration = await follower(context, new ApiError('userEmpty'), true)
  await assert.rejects(reconfiguration.promote(4n), new ApiError('notLeader'))
})

void test('a follower without a leader waits for one, in vain', async () => {
  const cluster = sampleCluster(...three(), learner)
  const { reconfiguration } = world(cluster, { loop: { ...leading(cluster), isLeader: false, leader: 0n } })
  await assert.rejects(reconfiguration.promote(4n), new ApiError('timeout'))
})

void test('a promotion that waits for a leader ends when the member stops', async () => {
  const cluster = sampleCluster()
  const tasks = { isStopped: false }
  const { reconfiguration } = world(cluster, {
    tasks,
    loop: { ...leading(cluster), leader: 0n, isLeader: false },
  })
  const promotion = reconfiguration.promote(1n)
  tasks.isStopped = true
  await assert.rejects(promotion, { reason: 'stopped' })
})

const OWN_TLS = { listenClientUrls: [parseUrl('https://m1:2379')] }
const AUTO_TLS = { ...noTls, auto: true }

for (const [name, secrets, clientUrl, peerUrl, isForwarded] of [
  ['nothing has TLS', {}, 'http://m2:2379', 'http://m2:2380', true],
  ['only its own clients have TLS', OWN_TLS, 'http://m2:2379', 'http://m2:2380', false],
  ["only the leader's clients have TLS", {}, 'https://m2:2379', 'http://m2:2380', false],
  ['clients and peers have TLS', OWN_TLS, 'https://m2:2379', 'https://m2:2380', true],
  [
    'only peers have auto TLS',
    { ...OWN_TLS, peerTls: AUTO_TLS },
    'https://m2:2379',
    'https://m2:2380',
    false,
  ],
  [
    'both have auto TLS',
    { ...OWN_TLS, clientTls: AUTO_TLS, peerTls: AUTO_TLS },
    'https://m2:2379',
    'https://m2:2380',
    true,
  ],
] as const)
  void test(`a follower ${isForwarded ? 'forwards the' : 'forwards no'} token if ${name}`, async () => {
    const cluster = sampleCluster(
      sampleMember(1n),
      sampleMember(2n, { clientUrls: [clientUrl], peerUrls: [peerUrl] }),
    )
    const tokens: unknown[] = []
    const { reconfiguration } = world(cluster, {
      secrets,
      hasAuth: true,
      loop: { ...leading(cluster), leader: 2n, isLeader: false },
      peerHttp: {
        request: ({ headers }) => {
          tokens.push(headers?.['Authorization'])
          return Promise.resolve({ status: 500, headers: {}, body: Buffer.of() })
        },
      },
    })
    await assert.rejects(reconfiguration.promote(3n, 'token'), { reason: 'notLeader' })
    assert.deepEqual(tokens, [isForwarded ? 'token' : undefined])
  })
