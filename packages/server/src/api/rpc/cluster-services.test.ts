import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ApiError, type Codec, etcdserverpb } from '@etcd-ts/api'
import type { Backend } from '@etcd-ts/backend'
import { Code, type Method, type Status } from '@etcd-ts/grpc'
import type { MvccStore } from '@etcd-ts/mvcc'
import type { ConfChange } from '@etcd-ts/raft'
import type { Scheduler } from '@etcd-ts/platform'
import type { Alarms } from '../../state-machine/apply/alarms.ts'
import { authParts } from '../../state-machine/auth/testing/auth-parts.ts'
import { LocalCall } from './local-call.ts'
import { silentLogger } from '../../common/log/index.ts'
import type { Cluster } from '../../consensus/membership/cluster.ts'
import { Downgrades } from '../../consensus/membership/downgrade.ts'
import { LeaderTransfer } from '../../consensus/membership/leader-transfer.ts'
import { noTls } from '../../common/config/index.ts'
import { Reconfiguration } from '../../consensus/membership/reconfiguration.ts'
import { sampleCluster, sampleMember } from '../../consensus/membership/testing/sample-cluster.ts'
import { SteppingClock } from '../../consensus/membership/testing/stepping-clock.ts'
import { createMetrics } from '../../common/metrics/index.ts'
import type { ProposedRequest, Proposer } from '../../consensus/raft/proposer.ts'
import type { RaftLoop } from '../../consensus/raft/raft-loop.ts'
import { clusterService } from './cluster.ts'
import type { V2Users } from './v2-backup.ts'
import { maintenanceService } from './maintenance.ts'
import { failingBarrier } from '../../common/log/testing/failing-barrier.ts'

const noMetadata = { get: () => undefined, getBinary: () => undefined, entries: () => [] }

/** The services of member 1 of `cluster`, which leads it and is connected to everybody. */
function services(cluster: Cluster): Map<string, Method> {
  const notAsked: unknown = new Proxy({}, { get: () => assert.fail('not needed here') })
  let learnerMatch = 0
  const loop = {
    leader: 1n,
    isLeader: true,
    term: 3,
    committedIndex: 1,
    appliedIndex: 1,
    // A learner has caught up when it is looked at the second time.
    matchOf: (id: bigint) => (cluster.isLearner(id) ? learnerMatch++ : 1),
    transferLeader: () => undefined,
    catchUp: () => Promise.resolve(),
  }
  const proposer = {
    confChange: ({ nodeId, context }: Omit<ConfChange, 'id'>) => {
      if (context === undefined) cluster.apply({ kind: 'remove', id: nodeId })
      else if (cluster.member(nodeId) === undefined) {
        const member = sampleMember(nodeId, { isLearner: true, name: '', clientUrls: [] })
        cluster.apply({ kind: 'add', member })
      } else cluster.apply({ kind: 'promote', id: nodeId })
      return Promise.resolve(cluster.members())
    },
    proposeAndWait: ({ downgradeInfoSet }: ProposedRequest) => {
      const { enabled = false, ver = '' } = downgradeInfoSet ?? {}
      cluster.downgrade = { enabled, targetVersion: ver }
      return Promise.resolve()
    },
  }
  const member = {
    ...authParts(),
    memberId: 1n,
    cluster,
    announcedVersion: '3.7.4',
    loop: loop as unknown as RaftLoop,
    proposer: proposer as unknown as Proposer,
    transport: { activeSinceMs: () => 0 },
    peerHttp: { request: () => assert.fail('nobody is to be asked') },
    peerReleases: { releaseOf: () => undefined },
    clock: new SteppingClock(),
    logger: silentLogger,
    metrics: createMetrics({ extensive: false }),
    config: {
      strictReconfigCheck: true,
      listenClientUrls: [],
      clientTls: noTls,
      peerTls: noTls,
      maxLearners: 1,
      downgradeCheckIntervalMs: 0,
      quotaBackendBytes: 1000,
    },
    requestTimeoutMs: 7000,
    tasks: { isStopped: false, signal: new AbortController().signal },
    heartbeatMs: 100,
    store: { revision: 7 } as MvccStore,
    backend: notAsked as Backend,
    quota: { sizeBytes: 0, inUseBytes: 0 },
    selfHealing: { condition: { is: 'serving' as const }, repairState: undefined },
    diskGuard: {
      problem: undefined,
      checkWritable: () => undefined,
      unlessWaiting: <T>(work: Promise<T>) => work,
    },
    storageVersion: { current: '3.5.0' },
    alarms: notAsked as Alarms,
    v2Users: notAsked as V2Users,
    applier: { replayIndex: 0 },
    defragmenter: { defragment: () => assert.fail('nothing is to be defragmented') },
    scheduler: notAsked as Scheduler,
  }
  return new Map([
    ...clusterService({ ...member, reconfiguration: new Reconfiguration(member) }),
    ...maintenanceService({
      ...member,
      downgrades: new Downgrades(member),
      leaderTransfer: new LeaderTransfer({ ...member, electionTimeoutMs: 1000 }),
    }),
  ])
}

/** Calls a unary method. @throws the status as an Error */
function call<Request, RequestInit, Response, ResponseInit>(
  table: Map<string, Method>,
  method: {
    readonly path: string
    readonly request: Codec<Request, RequestInit>
    readonly response: Codec<Response, ResponseInit>
  },
  request: RequestInit,
): Promise<Response> {
  return new Promise((resolve, reject) => {
    const answer: Response[] = []
    const local = new LocalCall(
      {
        onMessage: (message) => answer.push(method.response.decode(Uint8Array.from(message))) > 0,
        bufferedBytes: () => 0,
        onEnd: (status: Status) => {
          const [response] = answer
          if (status.code === Code.Ok && response !== undefined) resolve(response)
          else reject(new Error(`${status.code} ${status.message}`))
        },
        onResume: () => undefined,
      },
      {
        path: method.path,
        metadata: noMetadata,
        timeoutMs: undefined,
        barrier: failingBarrier,
        clock: new SteppingClock(),
      },
    )
    const handler = table.get(method.path)
    if (handler?.kind !== 'unary') throw new Error(`${method.path} is not served`)
    handler.handle(local, method.request.encode(request))
  })
}

const { ClusterService, MaintenanceService } = etcdserverpb
const withoutRevision = { clusterId: 0xcdf818194e3a8c32n, memberId: 1n, revision: 0, raftTerm: 3 }
const withRevision = { ...withoutRevision, revision: 7 }
const refusal = (error: ApiError): { message: string } => ({ message: `${error.code} ${error.message}` })

void test('a learner is added, promoted and removed, with the members in every answer', async () => {
  const table = services(sampleCluster(sampleMember(1n)))
  const added = await call(table, ClusterService.MemberAdd, { peerURLs: ['http://a:1'], isLearner: true })
  assert.deepEqual(added.header, withoutRevision)
  const { ID } = added.member ?? {}
  assert.ok(ID)
  assert.deepEqual(added.member, { ID, name: '', peerURLs: ['http://a:1'], clientURLs: [], isLearner: true })
  assert.equal(added.members.length, 2)
  await assert.rejects(
    call(table, ClusterService.MemberPromote, { ID }),
    refusal(new ApiError('learnerNotReady')),
  )
  const promoted = await call(table, ClusterService.MemberPromote, { ID })
  assert.deepEqual(promoted.header, withoutRevision)
  assert.equal(promoted.members.find((member) => member.ID === ID)?.isLearner, false)
  const removed = await call(table, ClusterService.MemberRemove, { ID })
  assert.deepEqual(
    removed.members.map((member) => member.ID),
    [1n],
  )
  const listed = await call(table, ClusterService.MemberList, { linearizable: true })
  assert.deepEqual(listed, removed)
})

void test('what is refused comes with the code of etcd', async () => {
  const table = services(sampleCluster(sampleMember(1n)))
  await assert.rejects(call(table, ClusterService.MemberRemove, { ID: 1n }), {
    message: '2 etcdserver: re-configuration failed due to not enough started members',
  })
  await assert.rejects(call(table, ClusterService.MemberAdd, { peerURLs: ['x'] }), {
    message: '3 etcdserver: given member URLs are invalid',
  })
})

void test('leadership is moved to oneself with an empty answer, and not to strangers', async () => {
  const table = services(sampleCluster(sampleMember(1n)))
  assert.deepEqual(await call(table, MaintenanceService.MoveLeader, { targetID: 1n }), { header: undefined })
  await assert.rejects(
    call(table, MaintenanceService.MoveLeader, { targetID: 5n }),
    refusal(new ApiError('badLeaderTransferee')),
  )
})

void test('a downgrade is looked at, begun and ended', async () => {
  const cluster = sampleCluster(sampleMember(1n))
  cluster.applyVersion('3.5.0')
  const table = services(cluster)
  const { VALIDATE, ENABLE, CANCEL } = etcdserverpb.DowngradeAction
  const expected = { header: withRevision, version: '3.5.0' }
  for (const action of [VALIDATE, ENABLE, CANCEL, CANCEL])
    assert.deepEqual(await call(table, MaintenanceService.Downgrade, { action, version: '3.4' }), expected)
  const unknown = 9 as etcdserverpb.DowngradeAction
  await assert.rejects(call(table, MaintenanceService.Downgrade, { action: unknown }), {
    message: '2 etcdserver: unknown method',
  })
})
