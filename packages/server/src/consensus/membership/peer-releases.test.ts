import assert from 'node:assert/strict'
import { test } from 'node:test'
import { systemDisk } from '@etcd-ts/platform'
import { SeededRandom, SimDisk, makeTempDir } from '@etcd-ts/testkit'
import { silentLogger } from '../../common/log/index.ts'
import { ownHeaders, releaseOf } from '../../transport/peer/compatibility.ts'
import { Cluster } from './cluster.ts'
import { PeerReleases } from './peer-releases.ts'

void test('a saved release survives a power failure', async () => {
  const parts = { cluster: new Cluster(7n), memberDirectory: '/', logger: silentLogger }
  for (let seed = 0; seed < 20; seed++) {
    const disk = new SimDisk()
    const releases = new PeerReleases({ ...parts, disk })
    releases.connected(2n, releaseOf({ 'x-server-version': '3.7.4' }))
    await releases.saved
    const restarted = new PeerReleases({ ...parts, disk: disk.crash(new SeededRandom(seed)) })
    assert.equal(restarted.withoutV2(2n), '3.7.4')
  }
})

void test('a peer accepts rows only if its latest connection says so', async (t) => {
  const memberDirectory = makeTempDir(t, 'releases')
  const parts = { cluster: new Cluster(7n), memberDirectory, disk: systemDisk, logger: silentLogger }
  const releases = new PeerReleases(parts)
  const etcd = { 'x-server-version': '3.7.4' }
  const earlier = { ...etcd, 'x-etcd-ts-version': '0.1.0', 'x-etcd-ts-accept': 'rows' }
  const current = { ...earlier, 'x-etcd-ts-accept': 'rows,checked-rows' }
  const later = { ...earlier, 'x-etcd-ts-accept': 'other,checked-rows' }
  const accepted = [earlier, current, earlier, later, etcd, current].map((headers) => {
    releases.connected(2n, releaseOf(headers))
    return releases.releaseOf(2n)?.acceptsRows
  })
  assert.deepEqual(accepted, [false, true, false, true, false, true])
  await releases.saved
  assert.equal(new PeerReleases(parts).releaseOf(2n)?.acceptsRows, undefined)
})

void test('only a member with a rank sends its header', () => {
  const versions = { serverVersion: '3.7.4', minClusterVersion: '3.0.0' }
  const local = { ...versions, memberId: 1n, clusterId: 7n, advertisePeerUrls: [] }
  assert.deepEqual(
    [0, 2].map((leaderRank) => ownHeaders({ ...local, leaderRank })['X-Etcd-Ts-Rank']),
    [undefined, '2'],
  )
})
