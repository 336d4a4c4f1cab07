import { parseMember } from '@etcd-ts/data-dir'
import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { V2Stats } from '@etcd-ts/v2store'
import { Cluster } from './cluster.ts'

const counted = ({ v2 }: Cluster): Partial<V2Stats> =>
  Object.fromEntries(Object.entries(v2.stats).filter(([, count]) => count > 0))

const member = '/0/members/907d1d4b1f75a362'
const PERMANENT = '0001-01-01T00:00:00Z'
const node = (path: string, index: number, rest: object): [string, object] => [
  path.slice(path.lastIndexOf('/') + 1),
  { Path: path, CreatedIndex: index, ModifiedIndex: index, ExpireTime: PERMANENT, ...rest },
]
const directory = (path: string, index: number, ...children: [string, object][]): [string, object] =>
  node(path, index, { Value: '', Children: Object.fromEntries(children) })
const file = (path: string, index: number, value: string): [string, object] =>
  node(path, index, { Value: value, Children: null })

function fresh(): Cluster {
  const cluster = new Cluster(1n)
  const context = '{"id":10411510122038010722,"peerURLs":["http://127.0.0.1:21102"],"name":"default"}'
  const add = { kind: 'add', member: parseMember(context) } as const
  assert.equal(cluster.validate(add), undefined)
  cluster.apply(add)
  cluster.applyAttributes(10411510122038010722n, {
    name: 'default',
    clientUrls: ['http://127.0.0.1:21101'],
  })
  cluster.applyVersion('3.4.0')
  return cluster
}

void test('the log of a fresh member gives the tree, the indexes and the counts of etcd 3.4.23', () => {
  const cluster = fresh()
  const attributes = '{"name":"default","clientURLs":["http://127.0.0.1:21101"]}'
  const members = directory(
    '/0/members',
    1,
    directory(
      member,
      1,
      file(`${member}/attributes`, 2, attributes),
      file(`${member}/raftAttributes`, 1, '{"peerURLs":["http://127.0.0.1:21102"]}'),
    ),
  )
  const own = directory('/0', 0, members, file('/0/version', 3, '3.4.0'))
  const document = JSON.parse(cluster.v2.format().toString()) as Record<string, unknown>
  assert.deepEqual(document['Root'], directory('/', 0, own, directory('/1', 0))[1])
  assert.equal(cluster.v2.index, 3)
  assert.deepEqual(counted(cluster), { getsFail: 1, setsSuccess: 2, createSuccess: 1 })
})

void test('removing a member takes two indexes, an update one, and leaves the node its creation', () => {
  const cluster = fresh()
  const id = 10411510122038010722n
  cluster.apply({ kind: 'promote', id })
  cluster.apply({ kind: 'update', id, peerUrls: ['http://b:1'] })
  assert.equal(cluster.v2.index, 5)
  const { node: raftAttributes } = cluster.v2.get(`${member}/raftAttributes`, {
    recursive: false,
    sorted: false,
  })
  assert.deepEqual(raftAttributes, {
    key: `${member}/raftAttributes`,
    value: '{"peerURLs":["http://b:1"]}',
    modifiedIndex: 5,
    createdIndex: 1,
  })
  cluster.apply({ kind: 'remove', id })
  assert.equal(cluster.v2.index, 7)
  const { node: removed } = cluster.v2.get('/0/removed_members', { recursive: true, sorted: true })
  assert.deepEqual(
    removed.nodes?.map(({ key, value }) => [key, value]),
    [['/0/removed_members/907d1d4b1f75a362', '']],
  )
})

void test('v2 keys from a received snapshot are included in the next one', () => {
  const cluster = fresh()
  cluster.v2.set('/1/a <&>', { value: 'x\u2028' })
  cluster.v2.set('/2/enabled', { value: 'false' })
  const after = new Cluster(1n)
  after.restoreV2(cluster.v2.format())
  assert.deepEqual(after.members(), cluster.members())
  const {
    Root: root,
    WatcherHub: hub,
    CurrentIndex: index,
  } = JSON.parse(after.v2.format().toString()) as Record<string, unknown>
  const before = JSON.parse(cluster.v2.format().toString()) as Record<string, unknown>
  assert.deepEqual([root, hub, index], [before['Root'], before['WatcherHub'], before['CurrentIndex']])
  // Restoring reads the members, the removed members (none) and the version.
  assert.deepEqual(counted(after), { ...counted(cluster), getsSuccess: 2, getsFail: 2 })
})

void test('a snapshot with malformed members is rejected', () => {
  const json = fresh().v2.format().toString()
  const cluster = new Cluster(1n)
  assert.throws(
    () => cluster.restoreV2(Buffer.from(json.replaceAll('raftAttributes', 'attributes2'))),
    /has no raftAttributes/,
  )
  assert.throws(
    () => cluster.restoreV2(Buffer.from(json.replaceAll('907d1d4b1f75a362', 'x'))),
    /invalid member id x/,
  )
  assert.throws(() => cluster.restoreV2(Buffer.from('{')), SyntaxError)
})
