import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { authpb, encodeInSteps, etcdserverpb } from '@etcd-ts/api'
import { runToCompletion } from '@etcd-ts/platform'
import { World } from './testing/applier-world.ts'

const bytes = (text: string): Uint8Array => Buffer.from(text)
const key = bytes('k')
const { WRITE } = authpb.PermissionType

/** Authentication enabled, with the users `root` and `alice`. `alice` may write `k`. */
async function open(context: TestContext, version = '3.5.0'): Promise<World> {
  const world = await World.open(context)
  world.propose({ clusterVersionSet: { ver: version } })
  world.propose({ authUserAdd: { name: 'root', hashedPassword: 'aGFzaA==' } })
  world.propose({ authUserGrantRole: { user: 'root', role: 'root' } })
  world.propose({ authUserAdd: { name: 'alice', hashedPassword: 'aGFzaA==' } })
  world.propose({ authRoleAdd: { name: 'r' } })
  world.propose({ authRoleGrantPermission: { name: 'r', perm: { permType: WRITE, key } } })
  world.propose({ authUserGrantRole: { user: 'alice', role: 'r' } })
  world.propose({ authEnable: {} })
  return world
}

function by(world: World, username: string, authRevision = world.auth.authStore.revision) {
  return (request: etcdserverpb.InternalRaftRequestInit): Promise<unknown> =>
    world.attempt(request, { username, authRevision })
}

void test('a put is checked with the user and the revision in its entry', async (context) => {
  const world = await open(context)
  assert.equal(await world.attempt({ put: { key } }), 'userEmpty')
  assert.equal(await by(world, 'alice')({ put: { key: bytes('other') } }), 'permissionDenied')
  assert.equal(await by(world, 'alice', 1)({ put: { key } }), 'authOldRevision')
  assert.equal(await by(world, 'alice')({ put: { key, prevKv: true } }), 'permissionDenied')
  assert.equal(world.store.revision, 1)
  await by(world, 'alice')({ put: { key } })
  assert.equal(world.store.revision, 2)
})

for (const { version, user, isRevoked } of [
  { version: '3.5.0', user: 'root', isRevoked: true },
  { version: '3.5.0', user: 'alice', isRevoked: false },
  { version: '3.4.0', user: 'root', isRevoked: false },
])
  void test(`in a cluster of ${version}, ${user} ${isRevoked ? 'can' : 'cannot'} revoke a lease with an old auth revision`, async (context) => {
    const world = await open(context, version)
    await by(world, user)({ leaseGrant: { ID: 7n, TTL: 60n } })
    await by(world, user)({ put: { key, lease: 7n } })
    const outcome = await by(world, user, 1)({ leaseRevoke: { ID: 7n } })
    assert.equal(outcome === 'authOldRevision', !isRevoked)
    assert.equal(world.store.revision, isRevoked ? 3 : 2)
  })

void test('only administrators change users and roles', async (context) => {
  const world = await open(context)
  const change = { authRoleAdd: { name: 'mine' } }
  assert.equal(await by(world, 'alice')(change), 'permissionDenied')
  assert.equal(await world.attempt(change), 'userEmpty')
  assert.equal(await by(world, 'root')(change), undefined)
  assert.deepEqual(world.auth.authStore.roleNames(), ['mine', 'r'])
})

void test('reads of users and roles, which members of etcd put into the log, change nothing', async (context) => {
  const world = await open(context)
  const { revision } = world.auth.authStore
  for (const request of [{ authUserList: {} }, { authRoleGet: { role: 'r' } }, { authStatus: {} }])
    assert.equal(await world.attempt(request), undefined)
  assert.equal(world.auth.authStore.revision, revision)
})

const put = (more: etcdserverpb.PutRequestInit): etcdserverpb.RequestOpInit => ({
  request: { case: 'requestPut', value: { key, ...more } },
})
const nested: etcdserverpb.RequestOpInit = {
  request: { case: 'requestTxn', value: { success: [put({ key: bytes('other') })] } },
}

for (const { version, expected } of [
  { version: '3.5.0', expected: ['permissionDenied', 'permissionDenied', 'permissionDenied'] },
  // etcd 3.4 accepts these, and replicas must not diverge.
  { version: '3.4.0', expected: ['done', 'done', 'permissionDenied'] },
])
  void test(`in a cluster of ${version}, txns are checked as its members do`, async (context) => {
    const world = await open(context, version)
    const outcomes = []
    for (const operation of [nested, put({ prevKv: true }), put({ key: bytes('other') })]) {
      const outcome = await by(world, 'alice')({ txn: { success: [operation] } })
      outcomes.push(typeof outcome === 'string' ? outcome : 'done')
    }
    assert.deepEqual(outcomes, expected)
  })

void test('a password that members of 3.4 leave in the log is hashed by each member', async (context) => {
  const world = await open(context, '3.4.0')
  await by(world, 'root')({ authUserAdd: { name: 'bob', password: 'secret' } })
  const hash = Buffer.from(world.auth.authStore.findUser('bob')?.password ?? []).toString()
  assert.equal(await world.auth.passwords.check('secret', hash), true)
})

void test('an Authenticate entry creates a token that is valid until the password changes', async (context) => {
  const world = await open(context)
  const { tokens } = world.auth
  const signIn = { authenticate: { name: 'alice', simpleToken: 'letters' } }
  const { index } = (await world.attempt(signIn)) as { index: number }
  assert.equal(tokens.requesterOf(`letters.${index - 1}`)?.user, 'alice')
  assert.equal(tokens.requesterOf(`letters.${index}`)?.user, 'alice')
  for (const wrong of [`letters.${index + 1}`, 'letters', 'other.1', '', '.'])
    assert.equal(tokens.requesterOf(wrong), undefined)
  await by(world, 'root')({ authUserChangePassword: { name: 'alice', hashedPassword: 'bmV3' } })
  assert.equal(tokens.requesterOf(`letters.${index}`), undefined)
})

void test('a committed txn is checked and applied at any depth', async (context) => {
  const world = await open(context)
  for (const [name, revision] of [
    ['other', 1],
    ['k', 2],
  ] as const) {
    let txn: etcdserverpb.TxnRequestInit = { success: [put({ key: bytes(name) })] }
    for (let depth = 0; depth < 20_000; depth++)
      txn = { success: [{ request: { case: 'requestTxn', value: txn } }] }
    const header = { ID: 1n, username: 'alice', authRevision: world.auth.authStore.revision }
    world.apply(runToCompletion(encodeInSteps(etcdserverpb.InternalRaftRequest, { txn, header })))
    assert.equal(world.store.revision, revision)
  }
})
