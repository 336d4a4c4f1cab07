import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ApiError, type ErrorReason, etcdserverpb, raftpb } from '@etcd-ts/api'
import { memberJson, promotionJson } from '@etcd-ts/data-dir'
import { sampleMember } from '../../consensus/membership/testing/sample-cluster.ts'
import { World } from './testing/applier-world.ts'

const { ConfChangeAddNode, ConfChangeAddLearnerNode, ConfChangeRemoveNode, ConfChangeUpdateNode } =
  raftpb.ConfChangeType

const added = (id: bigint, isLearner = false): string =>
  memberJson(sampleMember(id, { isLearner, name: '', clientUrls: [] }))

/** The v2 store without its request statistics. */
function treeOf({ cluster }: World): unknown {
  return { ...(JSON.parse(cluster.v2.format().toString()) as object), Stats: undefined }
}

/** Adds members 1 (the local one), 0xab and the learner 0xcd. */
function three(world: World): void {
  world.confChange(ConfChangeAddNode, 1n, added(1n))
  world.confChange(ConfChangeAddNode, 0xabn, added(0xabn))
  world.confChange(ConfChangeAddLearnerNode, 0xcdn, added(0xcdn, true))
}

void test('members come, change and go, in memory, in the backend and for raft and the network', async (context) => {
  const world = await World.open(context)
  three(world)
  assert.equal(world.row('members', 'cd'), '{"id":205,"peerURLs":["http://m205:2380"],"isLearner":true}')
  assert.equal(world.row('meta', 'confState'), '{"voters":[1,171],"learners":[205],"auto_leave":false}')
  world.confChange(ConfChangeUpdateNode, 0xcdn, '{"id":205,"peerURLs":["http://z:1","http://a:1"]}')
  assert.equal(
    world.row('members', 'cd'),
    '{"id":205,"peerURLs":["http://z:1","http://a:1"],"isLearner":true}',
  )
  world.confChange(ConfChangeAddNode, 0xcdn, promotionJson(0xcdn))
  assert.equal(world.row('members', 'cd'), '{"id":205,"peerURLs":["http://z:1","http://a:1"]}')
  assert.equal(world.row('meta', 'confState'), '{"voters":[1,171,205],"auto_leave":false}')
  world.confChange(ConfChangeRemoveNode, 0xabn)
  assert.equal(world.row('members', 'ab'), undefined)
  assert.equal(world.row('members_removed', 'ab'), 'removed')
  world.confChange(ConfChangeRemoveNode, 1n)
  assert.deepEqual(world.notifications, [
    'added 171',
    'added 205',
    'updated 205 http://z:1,http://a:1',
    'removed 171',
    'removed self',
  ])
  assert.deepEqual(world.applier.confState.voters, [0xcdn])
})

const refusals: {
  readonly name: string
  readonly type: raftpb.ConfChangeType
  readonly id: bigint
  readonly context?: string
  readonly reason: ErrorReason
}[] = [
  { name: 'a member twice', type: ConfChangeAddNode, id: 1n, context: added(1n), reason: 'memberExist' },
  {
    name: 'a peer URL twice',
    type: ConfChangeAddNode,
    id: 5n,
    context: '{"id":5,"peerURLs":["http://m1:2380"]}',
    reason: 'peerUrlExist',
  },
  {
    name: 'a second learner',
    type: ConfChangeAddLearnerNode,
    id: 5n,
    context: added(5n, true),
    reason: 'tooManyLearners',
  },
  {
    name: 'the promotion of a voter',
    type: ConfChangeAddNode,
    id: 1n,
    context: promotionJson(1n),
    reason: 'memberNotLearner',
  },
  {
    name: 'promoting an unknown member',
    type: ConfChangeAddNode,
    id: 9n,
    context: promotionJson(9n),
    reason: 'memberNotFound',
  },
  { name: 'removing an unknown member', type: ConfChangeRemoveNode, id: 9n, reason: 'memberNotFound' },
  {
    name: 'updating an unknown member',
    type: ConfChangeUpdateNode,
    id: 9n,
    context: added(9n),
    reason: 'memberNotFound',
  },
]

for (const { name, type, id, context: change, reason } of refusals) {
  void test(`${name} is rejected and has no effect`, async (context) => {
    const world = await World.open(context)
    three(world)
    const before = [treeOf(world), world.applier.confState, world.notifications.length]
    await assert.rejects(world.ownConfChange(type, id, change), new ApiError(reason))
    assert.deepEqual([treeOf(world), world.applier.confState, world.notifications.length], before)
    assert.equal(world.applier.consistentIndex, 4)
  })
}

void test('a committed removal of the last voter is rejected, and the member keeps applying', async (context) => {
  const world = await World.open(context)
  three(world)
  world.confChange(ConfChangeRemoveNode, 0xabn)
  await assert.rejects(world.ownConfChange(ConfChangeRemoveNode, 1n), new ApiError('memberNotEnoughStarted'))
  world.confChange(ConfChangeRemoveNode, 0xcdn)
  assert.deepEqual([world.applier.confState.voters, world.applier.confState.learners], [[1n], []])
  assert.deepEqual(world.notifications.slice(2), ['removed 171', 'removed 205'])
})

void test('the proposer of a change receives the resulting membership', async (context) => {
  const world = await World.open(context)
  three(world)
  assert.deepEqual(await world.ownConfChange(ConfChangeRemoveNode, 0xabn), world.cluster.members())
})

void test('a change that describes another member than it names stops the member', async (context) => {
  const world = await World.open(context)
  assert.throws(() => world.confChange(ConfChangeAddNode, 2n, added(3n)), /has the context of member 3/)
  assert.throws(() => world.confChange(9 as raftpb.ConfChangeType, 2n), /unknown configuration change type 9/)
})

void test('attributes and version are taken from the requests of 3.5 and of 3.6 alike', async (context) => {
  const world = await World.open(context)
  three(world)
  world.put('/0/members/ab/attributes', '{"name":"b","clientURLs":["http://b:2379"]}')
  world.propose({
    clusterMemberAttrSet: {
      memberID: 0xcdn,
      memberAttributes: { name: 'c', clientUrls: ['http://c:2379'] },
    },
  })
  assert.equal(
    world.row('members', 'ab'),
    '{"id":171,"peerURLs":["http://m171:2380"],"name":"b","clientURLs":["http://b:2379"]}',
  )
  assert.equal(
    world.row('members', 'cd'),
    '{"id":205,"peerURLs":["http://m205:2380"],"isLearner":true,"name":"c","clientURLs":["http://c:2379"]}',
  )
  world.put('/0/version', '3.4.0')
  assert.equal(world.row('cluster', 'clusterVersion'), '3.4.0')
  world.propose({ clusterVersionSet: { ver: '3.5.0' } })
  assert.equal(world.row('cluster', 'clusterVersion'), '3.5.0')
  assert.deepEqual(world.notifications.slice(-2), ['version 3.4.0', 'version 3.5.0'])
})

void test('attributes of a removed member are ignored, and those of an unknown member are fatal', async (context) => {
  const world = await World.open(context)
  three(world)
  world.confChange(ConfChangeRemoveNode, 0xabn)
  world.put('/0/members/ab/attributes', '{"name":"ghost"}')
  assert.equal(world.cluster.member(0xabn), undefined)
  assert.throws(() => world.put('/0/members/ef/attributes', '{"name":"x"}'), /refers to unknown member/)
})

void test('a cluster version above this release stops the member', async (context) => {
  const world = await World.open(context)
  assert.throws(
    () => world.put('/0/version', '3.8.0'),
    /server version is lower than determined cluster version/,
  )
  assert.throws(() => world.put('/0/version', 'new'), /new is not a version/)
})

void test('a downgrade is kept in the backend, and a snapshot follows every entry that the older release cannot replay', async (context) => {
  const world = await World.open(context)
  world.propose({ clusterVersionSet: { ver: '3.5.0' } })
  world.propose({ downgradeInfoSet: { enabled: true, ver: '3.4.0' } })
  assert.equal(world.row('cluster', 'downgrade'), '{"target-version":"3.4.0","enabled":true}')
  world.put('/0/version', '3.4.0')
  world.propose({ downgradeInfoSet: { enabled: false } })
  assert.equal(world.row('cluster', 'downgrade'), '{"target-version":"","enabled":false}')
  assert.deepEqual(world.notifications, ['version 3.5.0', 'version 3.4.0', 'snapshot', 'snapshot'])
})

void test('a member starts during a downgrade', async (context) => {
  const downgrade = Buffer.from('{"target-version":"3.6.0","enabled":true}')
  const world = await World.open(context, {
    prepare: (backend) => backend.put('cluster', Buffer.from('downgrade'), downgrade),
  })
  assert.deepEqual(world.cluster.downgrade, { enabled: true, targetVersion: '3.6.0' })
})

void test('entries that the backend holds already change the memory alone', async (context) => {
  const world = await World.open(context)
  world.applier.consistentIndex = 100
  // The backend shows that the learner was accepted.
  const unchanged = memberJson(sampleMember(0xcdn, { isLearner: true, name: 'unchanged' }))
  world.backend.put('members', Buffer.from('cd'), Buffer.from(unchanged))
  three(world)
  world.put('/0/version', '3.5.0')
  world.propose({ downgradeInfoSet: { enabled: false } })
  assert.equal(world.cluster.members().length, 3)
  assert.equal(world.cluster.version, '3.5.0')
  assert.deepEqual([world.backend.range('members').length, world.row('members', 'cd')], [1, unchanged])
  assert.deepEqual(world.backend.range('cluster'), [])
  assert.equal(world.row('meta', 'confState'), undefined)
  assert.deepEqual(world.notifications, ['added 171', 'added 205', 'version 3.5.0'])
})

void test('an installed snapshot replaces membership, alarms and configuration, and repairs stale rows', async (context) => {
  const sender = await World.open(context)
  three(sender)
  sender.put('/0/members/ab/attributes', '{"name":"b","clientURLs":["http://b:2379"]}')
  sender.put('/0/version', '3.5.0')

  const world = await World.open(context)
  world.confChange(ConfChangeAddNode, 0x99n, added(0x99n))
  // Stale rows as some 3.5 releases leave them: no client URLs, and a removed member.
  world.backend.put(
    'members',
    Buffer.from('1'),
    Buffer.from(memberJson(sampleMember(1n, { name: '', clientUrls: [] }))),
  )
  world.backend.put('members', Buffer.from('ab'), Buffer.from(added(0xabn)))
  world.backend.put('members', Buffer.from('cd'), Buffer.from(added(0xcdn, true)))
  const alarm = { memberID: 0xabn, alarm: etcdserverpb.AlarmType.CORRUPT }
  world.backend.put('alarm', etcdserverpb.AlarmMember.encode(alarm), new Uint8Array())
  world.alarms.reload()
  world.cluster.restoreV2(sender.cluster.v2.format())
  world.applier.restored({ index: 50, term: 3, confState: sender.applier.confState })

  assert.deepEqual(world.cluster.members(), sender.cluster.members())
  assert.equal(world.cluster.version, '3.5.0')
  assert.equal(world.applier.consistentIndex, 50)
  assert.equal(world.applier.consistentTerm, 3)
  assert.deepEqual(world.applier.confState, sender.applier.confState)
  assert.equal(world.alarms.corrupt, true)
  assert.equal(world.row('members', '99'), undefined)
  for (const bucket of ['members', 'members_removed', 'cluster'] as const)
    assert.deepEqual(world.backend.range(bucket), sender.backend.range(bucket), bucket)
  assert.deepEqual(treeOf(world), treeOf(sender))
})

void test('a CORRUPT alarm rejects writes until it is disarmed', async (context) => {
  const world = await World.open(context)
  const put = etcdserverpb.PutRequest.create({ key: Buffer.from('k'), value: Buffer.from('v') })
  const alarm = (action: etcdserverpb.AlarmAction): void => {
    world.propose({ alarm: { action, memberID: 2n, alarm: etcdserverpb.AlarmType.CORRUPT } })
  }
  const writes: etcdserverpb.InternalRaftRequestInit[] = [
    { put },
    { deleteRange: { key: Buffer.from('k') } },
    { txn: { success: [{ request: { case: 'requestPut', value: put } }] } },
    { compaction: { revision: 1n } },
    { leaseGrant: { ID: 7n, TTL: 10n } },
    { leaseRevoke: { ID: 7n } },
  ]
  alarm(etcdserverpb.AlarmAction.ACTIVATE)
  for (const write of writes) assert.equal(await world.attempt(write), 'corrupt')
  alarm(etcdserverpb.AlarmAction.DEACTIVATE)
  for (const write of writes) assert.notEqual(await world.attempt(write), 'corrupt')
})

void test('the time that each operation takes to apply is counted by its name and outcome, like in etcd', async (context) => {
  const world = await World.open(context)
  const put = { key: Buffer.from('k'), value: Buffer.from('v') }
  await world.attempt({ put })
  await world.attempt({ put })
  await world.attempt({ put: { ...put, lease: 5n } })
  await world.attempt({ txn: { success: [{ request: { case: 'requestPut', value: put } }] } })
  await world.attempt({ leaseGrant: { ID: 5n, TTL: 100n } })
  await world.attempt({ compaction: { revision: 2n } })
  await world.attempt({ compaction: { revision: 2n } })
  world.put('/1/k', 'v')
  world.put('/1/missing', 'v', { PrevExist: true })
  world.confChange(ConfChangeAddNode, 1n, added(1n))
  const applies = world.metrics.requests.allApplies().flatMap((seconds) => seconds.children())
  const counts = applies.map(({ labels: { version, op, success }, histogram: seconds }) => {
    assert.ok(seconds.sum > 0)
    return `${version} ${op} ${success}: ${seconds.counts.reduce((sum, count) => sum + count)}`
  })
  assert.deepEqual(counts.toSorted(), [
    'v2 PUT false: 1',
    'v2 PUT true: 1',
    'v3 Compaction true: 2',
    'v3 LeaseGrant true: 1',
    'v3 Put false: 1',
    'v3 Put true: 2',
    'v3 Txn true: 1',
  ])
})

void test("a peer's entry with the id of a pending proposal is applied as written and does not complete it", async (context) => {
  const world = await World.open(context)
  const requestId = 2 ** 40
  const header = { ID: world.requestIds.full(requestId) }
  const putOf = (key: string) => etcdserverpb.PutRequest.create({ key: Buffer.from(key) })
  const entryOf = (key: string) => etcdserverpb.InternalRaftRequest.encode({ put: putOf(key), header })
  const outcome = world.outcome(requestId, entryOf('mine'), putOf('mine'))
  const countOf = (key: string) =>
    world.store.range(etcdserverpb.RangeRequest.create({ key: Buffer.from(key) })).count

  world.apply(entryOf('them'))
  world.propose({ leaseGrant: { ID: 5n, TTL: 60n }, header })
  world.put('/v2', 'value', { ID: header.ID })
  assert.deepEqual([countOf('them'), countOf('mine'), world.proposals.size], [1, 0, 1])

  world.apply(entryOf('mine'))
  assert.deepEqual(await outcome, { kind: 'put', revision: 3, prevKv: undefined })
})

for (const { version, revision } of [
  { version: '3.6.0', revision: 2 },
  { version: '3.7.0', revision: 1 },
]) {
  void test(`a txn of etcd that reads at a future revision leaves revision ${revision} at cluster version ${version}`, async (context) => {
    const world = await World.open(context)
    world.propose({ clusterVersionSet: { ver: version } })
    const key = Buffer.from('a')
    const put = { request: { case: 'requestPut', value: { key } } } as const
    const range = { request: { case: 'requestRange', value: { key, revision: 99n } } } as const
    world.propose({ txn: { success: [put, range] } })
    assert.equal(world.store.revision, revision)
  })
}

const { EntryNormal, EntryConfChange, EntryConfChangeV2 } = raftpb.EntryType
for (const { name, type, hex, problem } of [
  { name: 'a joint change', type: EntryConfChangeV2, hex: '', problem: 'has unsupported type 2' },
  {
    name: 'a new member without a description',
    type: EntryConfChange,
    hex: '1807',
    problem: 'cannot be decoded',
  },
  { name: 'bytes that are no request', type: EntryNormal, hex: 'ffffff', problem: 'cannot be decoded' },
]) {
  void test(`an entry with ${name} is fatal, with an error that names it and the remedy`, async (context) => {
    const world = await World.open(context)
    three(world)
    const message = new RegExp(`^log entry 4 ${problem}.* restore the cluster from a snapshot$`)
    assert.throws(() => world.apply(Buffer.from(hex, 'hex'), type), { message })
  })
}

const header = { ID: 0x7f00_0000_0000_0001n, username: 'user' }
const key = Buffer.from('key')
const putOperation = { request: { case: 'requestPut', value: { key } } } as const
const nestedOperation = { request: { case: 'requestTxn', value: { success: [putOperation] } } } as const
const v3 = (request: etcdserverpb.InternalRaftRequestInit): Uint8Array =>
  etcdserverpb.InternalRaftRequest.encode({ ...request, header })
const v2 = (Path: string, Val: string): Uint8Array =>
  etcdserverpb.Request.encode({ ID: 1n, Method: 'PUT', Path, Val })

for (const [name, data] of Object.entries({
  put: v3({ put: { key, value: key } }),
  txn: v3({ txn: { compare: [{ key }], success: [putOperation] } }),
  'large txn': v3({ txn: { success: Array.from({ length: 3000 }, () => nestedOperation) } }),
  delete: v3({ deleteRange: { key } }),
  compaction: v3({ compaction: { revision: 1n } }),
  'lease grant': v3({ leaseGrant: { ID: 5n, TTL: 60n } }),
  'lease checkpoint': v3({ leaseCheckpoint: { checkpoints: [{ ID: 5n }] } }),
  alarm: v3({ alarm: { memberID: 1n } }),
  role: v3({ authRoleGrantPermission: { name: 'role', perm: { key } } }),
  'cluster version': v3({ clusterVersionSet: { ver: '3.5.0' } }),
  downgrade: v3({ downgradeInfoSet: { enabled: true, ver: '3.5.0' } }),
  attributes: v3({ clusterMemberAttrSet: { memberID: 1n, memberAttributes: { name: 'm1' } } }),
  'v2 cluster version': v2('/0/version', '3.5.0'),
  'v2 attributes': v2('/0/members/1/attributes', '{"name":"m1"}'),
}))
  void test(`an entry (${name}) with a wrong byte is applied, or fails with its index and the remedy`, async (context) => {
    const world = await World.open(context)
    three(world)
    const unexplained = new Set<string>()
    // The middle of a long entry only repeats its start.
    for (const at of [...data.keys()].filter((each) => data.length < 100 || each < 16))
      for (const byte of [0x02, 0x07, 0xff]) {
        try {
          world.apply(data.with(at, byte))
        } catch (error) {
          const { message } = error as Error
          if (!/^log entry \d+ .* restore the cluster from a snapshot$/s.test(message))
            unexplained.add(message)
        }
      }
    assert.deepEqual([...unexplained], [])
  })
