// The rules that have no test beside the code that reads them.
import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { authpb, etcdserverpb } from '@etcd-ts/api'
import { systemClock } from '@etcd-ts/platform'
import { World } from '../../state-machine/apply/testing/applier-world.ts'
import { silentLogger } from '../log/index.ts'
import { StorageVersion } from '../../consensus/membership/storage-version.ts'
import { Tasks } from '../../consensus/raft/tasks.ts'
import { rulesAt } from './rules.ts'

const key = Buffer.from('k')

interface Case {
  readonly name: string
  /** What `observe` returns, by cluster version. */
  readonly expected: Readonly<Record<string, unknown>>
  observe(this: void, world: World): unknown
}

const cases: readonly Case[] = [
  {
    name: 'the revision after a nested put under NOSPACE',
    expected: { '3.4.0': 2, '3.5.0': 1 },
    observe(world) {
      const { AlarmAction, AlarmType } = etcdserverpb
      world.propose({ alarm: { action: AlarmAction.ACTIVATE, memberID: 2n, alarm: AlarmType.NOSPACE } })
      const put = { request: { case: 'requestPut', value: { key } } } as const
      world.propose({ txn: { success: [{ request: { case: 'requestTxn', value: { success: [put] } } }] } })
      return world.store.revision
    },
  },
  {
    name: 'whether a permission whose range ends before it starts is granted',
    expected: { '3.4.0': true, '3.5.0': false },
    async observe(world) {
      world.propose({ authRoleAdd: { name: 'r' } })
      const perm = { permType: authpb.PermissionType.READ, key, rangeEnd: Buffer.from('a') }
      return (await world.attempt({ authRoleGrantPermission: { name: 'r', perm } })) === undefined
    },
  },
  {
    name: 'the result of adding a user with a malformed hash',
    expected: { '3.4.0': undefined, '3.5.0': 'passwordForNoPasswordUser' },
    observe: (world) => world.attempt({ authUserAdd: { name: 'u', password: 'p', hashedPassword: '!' } }),
  },
  {
    name: 'the simple token of entry 9',
    expected: { '3.4.0': 'abc.9', '3.5.0': 'abc.8' },
    observe: ({ auth }) => auth.tokens.issue({ user: 'u', prefix: 'abc', index: 9 } as never),
  },
  {
    name: 'the storage version in the database',
    expected: { '3.4.0': undefined, '3.5.0': undefined, '3.6.0': '3.6.0' },
    async observe(world) {
      const { cluster, backend } = world
      const tasks = new Tasks(systemClock, assert.ifError)
      const parts = { cluster, backend, tasks, serverVersion: '3.7.4', logger: silentLogger }
      await new StorageVersion(parts).start({ takeNow: () => Promise.resolve() })
      return world.row('meta', 'storageVersion')
    },
  },
  {
    name: 'the v2 index after a first write in entry 2',
    expected: { '3.5.0': 2, '3.6.0': 5 },
    observe(world) {
      world.put('/1/k', 'v')
      return world.cluster.v2.index
    },
  },
]

for (const { name, expected, observe } of cases)
  for (const [version, result] of Object.entries(expected))
    void test(`${name}, at cluster version ${version}`, async (context: TestContext) => {
      const world = await World.open(context)
      world.propose({ clusterVersionSet: { ver: version } })
      assert.equal(await observe(world), result)
    })

void test('a cluster without a version follows the rules of 3.5', () => {
  assert.deepEqual(rulesAt(undefined), rulesAt('3.5.0'))
})
