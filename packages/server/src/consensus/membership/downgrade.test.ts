import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ApiError, type ErrorReason } from '@etcd-ts/api'
import { silentLogger } from '../../common/log/index.ts'
import type { Cluster } from './cluster.ts'
import { Downgrades } from './downgrade.ts'
import { type Announcement, announcingPeers } from './testing/announcing-peers.ts'
import { sampleCluster, sampleMember } from './testing/sample-cluster.ts'
import { SteppingClock } from './testing/stepping-clock.ts'

function downgradesOf(
  cluster: Cluster,
  /** What member 2 announces in successive polls. */
  announcements: readonly Announcement[] = [],
  announcedVersion = '3.7.4',
): [Downgrades, SteppingClock] {
  const clock = new SteppingClock()
  let asked = 0
  const downgrades = new Downgrades({
    memberId: 1n,
    announcedVersion,
    cluster,
    clock,
    logger: silentLogger,
    requestTimeoutMs: 7000,
    loop: { isLeader: true, catchUp: () => Promise.resolve() },
    config: { downgradeCheckIntervalMs: 5000 },
    peerHttp: announcingPeers(() => [announcements[asked++]]),
    proposer: {
      proposeAndWait: ({ downgradeInfoSet }) => {
        const { enabled = false, ver = '' } = downgradeInfoSet ?? {}
        cluster.downgrade = { enabled, targetVersion: ver }
        return Promise.resolve()
      },
    },
  })
  return [downgrades, clock]
}

function clusterOf(version: string | undefined, target?: string): Cluster {
  const cluster = sampleCluster(sampleMember(1n), sampleMember(2n))
  if (version !== undefined) cluster.applyVersion(version)
  if (target !== undefined) cluster.downgrade = { enabled: true, targetVersion: target }
  return cluster
}

const validations: {
  readonly name: string
  readonly cluster: Cluster
  readonly target: string
  readonly refused?: ErrorReason
}[] = [
  { name: 'one minor release down', cluster: clusterOf('3.5.0'), target: '3.4' },
  { name: 'the patch does not matter', cluster: clusterOf('3.5.0'), target: '3.4.17' },
  {
    name: 'the same release',
    cluster: clusterOf('3.5.0'),
    target: '3.5.0',
    refused: 'invalidDowngradeTargetVersion',
  },
  {
    name: 'two minor releases down',
    cluster: clusterOf('3.5.0'),
    target: '3.3',
    refused: 'invalidDowngradeTargetVersion',
  },
  {
    name: 'no version',
    cluster: clusterOf(undefined),
    target: 'three',
    refused: 'wrongDowngradeVersionFormat',
  },
  {
    name: 'no minor release',
    cluster: clusterOf('3.5.0'),
    target: '3',
    refused: 'wrongDowngradeVersionFormat',
  },
  {
    name: 'before the cluster version is known',
    cluster: clusterOf(undefined),
    target: '3.4',
    refused: 'clusterVersionUnavailable',
  },
  {
    name: 'while one is under way',
    cluster: clusterOf('3.5.0', '3.4.0'),
    target: '3.4',
    refused: 'downgradeInProcess',
  },
  {
    name: 'in a cluster whose older members cannot apply the entry',
    cluster: clusterOf('3.4.0'),
    target: '3.3',
    refused: 'invalidDowngradeTargetVersion',
  },
]

for (const { name, cluster, target, refused } of validations) {
  void test(`downgrade: ${name}`, async () => {
    const [downgrades] = downgradesOf(cluster, ['ts 3.7.4'])
    const validating = downgrades.validate(target)
    if (refused === undefined) assert.equal(await validating, cluster.version)
    else await assert.rejects(validating, new ApiError(refused))
  })
}

void test('a downgrade can be enabled once, and cancelling succeeds with or without one', async () => {
  const cluster = clusterOf('3.7.0')
  const [downgrades] = downgradesOf(cluster)
  assert.equal(await downgrades.cancel(), '3.7')
  assert.equal(await downgrades.enable('3.6.9'), '3.7')
  assert.deepEqual(cluster.downgrade, { enabled: true, targetVersion: '3.6.0' })
  await assert.rejects(downgrades.enable('3.6'), new ApiError('downgradeInProcess'))
  assert.equal(await downgrades.cancel(), '3.7')
  assert.equal(cluster.downgrade.enabled, false)
})

void test('a downgrade to 3.4 is not enabled while a member may run etcd 3.5', async () => {
  const cluster = clusterOf('3.5.0')
  const [downgrades] = downgradesOf(cluster, ['3.5.33', undefined, 'ts 3.5.0'])
  await assert.rejects(downgrades.enable('3.4'), new ApiError('notCapable'))
  await assert.rejects(downgrades.enable('3.4'), new ApiError('notCapable'))
  assert.equal(await downgrades.enable('3.4'), '3.5.0')
})

void test('a downgrade is not cancelled while a member may run etcd 3.4', async () => {
  const cluster = clusterOf('3.4.0', '3.4.0')
  const [downgrades] = downgradesOf(cluster, ['3.4.23', undefined, 'ts 3.4.0'])
  await assert.rejects(downgrades.cancel(), new ApiError('notCapable'))
  await assert.rejects(downgrades.cancel(), new ApiError('notCapable'))
  await downgrades.cancel()
  assert.equal(cluster.downgrade.enabled, false)
})

void test('a downgrade completes when all members announce the target release or an older one', async () => {
  const cluster = clusterOf('3.6.0', '3.6.0')
  const [downgrades, clock] = downgradesOf(cluster, ['3.7.4', undefined, '3.6.18'], '3.5.0')
  const controller = new AbortController()
  const enabled: boolean[] = []
  clock.onSleep = () => {
    enabled.push(cluster.downgrade.enabled)
    if (enabled.length === 4) controller.abort()
  }
  await downgrades.run(controller.signal)
  assert.deepEqual(enabled, [true, true, true, false])
})
