import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Member, Status } from '@etcd-ts/client/web'
import { type ClusterFacts, type Health, healthOf } from './health.ts'
import { connectedPeers, parseMetrics, ratesBetween } from './metrics.ts'

function member(id: bigint, isLearner = false): Member {
  return { id, name: `m${id}`, peerUrls: [`http://10.0.0.${id}:2380`], clientUrls: [], isLearner }
}

const status: Status = {
  version: '3.5.33',
  memberId: 1n,
  leaderId: 2n,
  isLearner: false,
  sizeBytes: 10,
  usedBytes: 5,
  revision: 1,
  raftTerm: 1,
  raftIndex: 1,
  appliedIndex: 1,
  errors: [],
}
const three: ClusterFacts = {
  members: [member(1n), member(2n), member(3n)],
  status,
  statuses: new Map(),
  alarms: [],
  peers: new Map([
    ['2', true],
    ['3', true],
  ]),
  quotaBytes: 100,
}
const oneAway = new Map([
  ['2', true],
  ['3', false],
])

for (const [name, facts, health] of [
  ['all members are reachable', three, { is: 'healthy', members: 3 }],
  ['a member is away', { ...three, peers: oneAway }, { is: 'down', names: ['m3'], members: 3, spare: 0 }],
  [
    'a new member has not started',
    { ...three, members: [member(1n), member(2n), { ...member(3n), name: '' }], peers: oneAway },
    { is: 'notStarted', names: ['http://10.0.0.3:2380'] },
  ],
  [
    'a learner is away, which takes nothing from the quorum',
    { ...three, members: [member(1n), member(2n), member(3n, true)], peers: oneAway },
    { is: 'down', names: ['m3'], members: 3, spare: 0 },
  ],
  [
    'there is no leader',
    {
      ...three,
      status: { ...status, leaderId: 0n },
      peers: new Map([
        ['2', false],
        ['3', false],
      ]),
    },
    { is: 'noLeader', reached: 1, needed: 2, voters: 3 },
  ],
  ['the store is full', { ...three, alarms: [{ memberId: 1n, type: 'noSpace' }] }, { is: 'full' }],
  ['the store is nearly full', { ...three, quotaBytes: 12 }, { is: 'nearlyFull', part: 10 / 12 }],
  [
    'damaged data matter more than a full store',
    {
      ...three,
      alarms: [
        { memberId: 1n, type: 'noSpace' },
        { memberId: 3n, type: 'corrupt' },
      ],
    },
    { is: 'corrupt', names: ['m3'] },
  ],
  [
    'a user who may not see the members still learns',
    { ...three, members: undefined },
    { is: 'healthy', members: 1 },
  ],
] satisfies [string, ClusterFacts, Health][]) {
  test(name, () => assert.deepEqual(healthOf(facts), health))
}

test('metrics are parsed from the Prometheus text format', () => {
  const metrics = parseMetrics(`# HELP etcd_mvcc_put_total Puts.
etcd_mvcc_put_total 12
etcd_network_active_peers{Local="a",Remote="b"} 0
etcd_network_active_peers{Local="a",Remote="c"} 2
`)
  assert.deepEqual(
    [...connectedPeers(metrics)],
    [
      ['b', false],
      ['c', true],
    ],
  )
  const later = parseMetrics('etcd_mvcc_put_total 32\n')
  assert.deepEqual(ratesBetween({ metrics, atMs: 0 }, { metrics: later, atMs: 2000 }), {
    reads: 0,
    writes: 10,
  })
  // Without a previous sample, the counter's total must not be reported as a rate.
  assert.equal(ratesBetween({ metrics: new Map(), atMs: 0 }, { metrics, atMs: 2000 }), undefined)
})
