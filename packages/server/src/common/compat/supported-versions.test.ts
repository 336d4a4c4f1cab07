import assert from 'node:assert/strict'
import { test } from 'node:test'
import { canBePeers, hasPeerStreams, isDowngrade, supportsClusterVersion } from './supported-versions.ts'

const versions = [undefined, '3.5.0', '3.6.0', '3.7.0']

void test('a release supports the cluster versions up to its own', () => {
  assert.deepEqual(
    versions.filter((version) => !supportsClusterVersion('3.6.4', version)),
    ['3.7.0'],
  )
})

void test('only a change from a later cluster version is a downgrade', () => {
  assert.deepEqual(
    versions.filter((from) => isDowngrade({ from, to: '3.6.0' })),
    ['3.7.0'],
  )
})

void test('each peer must support the minimum cluster version of the other', () => {
  const old = { serverVersion: '3.4.0', minClusterVersion: '3.0.0' }
  const recent = { serverVersion: '3.7.0', minClusterVersion: '3.5.0' }
  assert.ok(!canBePeers(old, recent))
  assert.ok(!canBePeers(recent, old))
  assert.ok(canBePeers(old, { ...recent, minClusterVersion: '3.4.0' }))
})

void test('peer streams exist from etcd 2.1 on', () => {
  assert.deepEqual(['2.0.9', '2.1.0'].filter(hasPeerStreams), ['2.1.0'])
})
