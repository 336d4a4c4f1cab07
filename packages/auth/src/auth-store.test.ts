import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ApiError, type ErrorReason, authpb } from '@etcd-ts/api'
import { SimBackendFile, SimClock } from '@etcd-ts/testkit'
import { AuthStore, type Requester } from './auth-store.ts'

const { READ, WRITE, READWRITE } = authpb.PermissionType
const WITH_PASSWORD = { noPassword: false }
const bytes = (text: string): Uint8Array => Buffer.from(text, 'latin1')

class World {
  readonly backend = new SimBackendFile().open({
    clock: new SimClock(),
    onWriteFailed: (error) => assert.fail(String(error)),
  })
  readonly store = new AuthStore(this.backend)

  /** Creates a role with permissions. `a-c` is a range, and `a-` is open-ended. */
  addRole(name: string, permissions: readonly [range: string, type: authpb.PermissionType][]): void {
    this.store.addRole(name)
    for (const [range, permType] of permissions)
      this.store.grantPermission(name, { permType, ...rangeOf(range) })
  }

  addUser(name: string, ...roles: string[]): void {
    this.store.addUser(name, bytes('hash'), WITH_PASSWORD)
    for (const role of roles) this.store.grantRole(name, role)
  }

  enable(): void {
    this.addUser('root', 'root')
    this.store.enable()
  }

  as(user: string): Requester {
    return { user, authRevision: this.store.revision }
  }

  mayRead(user: string, range: string): boolean {
    const { key, rangeEnd } = rangeOf(range)
    return outcome(() => this.store.checkRead(this.as(user), key, rangeEnd)) === undefined
  }

  rows(bucket: 'auth' | 'authUsers' | 'authRoles'): string[] {
    return this.backend
      .range(bucket)
      .map(([key, value]) => `${Buffer.from(key).toString()} ${Buffer.from(value).toString('hex')}`)
  }
}

function rangeOf(range: string): { key: Uint8Array; rangeEnd: Uint8Array } {
  const [key = '', end] = range.split('-')
  return { key: bytes(key), rangeEnd: bytes(end === '' ? '\0' : (end ?? '')) }
}

/** The reason of the error that `run` throws, or undefined if it succeeds. */
function outcome(run: () => unknown): ErrorReason | undefined {
  try {
    run()
    return undefined
  } catch (error) {
    if (error instanceof ApiError) return error.reason
    throw error
  }
}

void test('the rows are those of etcd', () => {
  const world = new World()
  assert.deepEqual(world.rows('auth'), ['authRevision 0000000000000001'])
  world.addRole('r', [['k', READ]])
  world.enable()
  assert.deepEqual(world.rows('auth'), ['authEnabled 01', 'authRevision 0000000000000005'])
  // Name, password, roles and options. The options field is encoded even when it is empty.
  assert.deepEqual(world.rows('authUsers'), ['root 0a04726f6f741204686173681a04726f6f742200'])
  assert.deepEqual(world.rows('authRoles'), ['r 0a0172120312016b'])
})

void test('users and permissions survive a restart and a snapshot', () => {
  const world = new World()
  world.addRole('r', [['a-c', READ]])
  world.addUser('alice', 'r')
  world.enable()
  const again = new AuthStore(world.backend)
  assert.equal(again.isEnabled, true)
  assert.equal(again.revision, world.store.revision)
  assert.deepEqual(again.userNames(), ['alice', 'root'])
  assert.deepEqual(again.permissionsOf('r'), world.store.permissionsOf('r'))
  world.store.revokeRole('alice', 'r')
  assert.equal(
    outcome(() => again.checkRead(world.as('alice'), bytes('a'))),
    undefined,
  )
  again.reload()
  assert.equal(
    outcome(() => again.checkRead(world.as('alice'), bytes('a'))),
    'permissionDenied',
  )
})

void test('each change increments the auth revision once, and a no-op does not', () => {
  const { store } = new World()
  const steps: [run: () => void, counts: number][] = [
    [() => store.addUser('root', bytes('h'), WITH_PASSWORD), 1],
    [() => store.addUser('root', bytes('h'), WITH_PASSWORD), 0],
    [() => store.grantRole('root', 'root'), 1],
    [() => store.grantRole('root', 'root'), 0],
    [() => store.addRole('r'), 1],
    [() => store.enable(), 0],
    [() => store.enable(), 0],
    [() => store.grantPermission('r', { permType: READ, ...rangeOf('a') }), 1],
    [() => store.revokePermission({ role: 'r', ...rangeOf('a-b') }), 0],
    [() => store.revokePermission({ role: 'r', ...rangeOf('a') }), 1],
    [() => store.changePassword('root', bytes('i')), 1],
    [() => store.deleteRole('r'), 1],
    [() => store.deleteRole('r'), 0],
    [() => store.disable(), 1],
    [() => store.disable(), 0],
    [() => store.deleteUser('root'), 1],
  ]
  for (const [i, [run, counts]] of steps.entries()) {
    const before = store.revision
    outcome(run)
    assert.equal(store.revision - before, counts, `step ${i}`)
  }
})

void test('the root user cannot be locked out while authentication is enabled', () => {
  const { store } = new World()
  assert.equal(
    outcome(() => store.enable()),
    'rootUserNotExist',
  )
  store.addUser('root', bytes('h'), WITH_PASSWORD)
  assert.equal(
    outcome(() => store.enable()),
    'rootRoleNotExist',
  )
  store.grantRole('root', 'root')
  store.addRole('root')
  store.enable()
  for (const run of [
    () => store.deleteUser('root'),
    () => store.deleteRole('root'),
    () => store.revokeRole('root', 'root'),
  ])
    assert.equal(outcome(run), 'invalidAuthManagement')
  store.disable()
  store.revokeRole('root', 'root')
  assert.equal(
    outcome(() => store.enable()),
    'rootRoleNotExist',
  )
})

for (const { permissions, may, mayNot } of [
  { permissions: ['b'], may: ['b'], mayNot: ['a', 'b\0', 'b-c', 'b-', 'c'] },
  {
    permissions: ['b-d'],
    may: ['b', 'c', 'cz', 'b-c', 'b-d'],
    mayNot: ['a', 'd', 'a-c', 'b-e', 'b-', 'd-c', 'e-c'],
  },
  { permissions: ['b-'], may: ['b', 'z', 'b-c', 'b-', 'x-'], mayNot: ['a', 'a-', 'a-c'] },
  { permissions: ['\0-'], may: ['\0-', 'a', 'a-'], mayNot: [] },
  { permissions: ['d-f', 'b-d'], may: ['b-f', 'c-e'], mayNot: ['a-f', 'b-g'] },
  { permissions: ['b-e', 'c-d'], may: ['b-e'], mayNot: ['b-f'] },
  { permissions: ['b-c', 'c\0-d'], may: ['b-c', 'c\0-d'], mayNot: ['c', 'b-d'] },
  { permissions: ['b-c', 'c', 'c\0-'], may: ['b-', 'c'], mayNot: ['a-'] },
  { permissions: ['d-b', ''], may: [], mayNot: ['b', 'c', 'd', 'b-d'] },
])
  void test(`the permissions ${JSON.stringify(permissions)} cover ${JSON.stringify(may)}`, () => {
    const world = new World()
    // One role per permission, to check that the permissions of all roles are merged.
    for (const [i, range] of permissions.entries()) world.addRole(`r${i}`, [[range, READ]])
    world.addUser('alice', ...permissions.map((_, i) => `r${i}`))
    world.enable()
    const asked = [...may, ...mayNot]
    assert.deepEqual(
      asked.filter((range) => world.mayRead('alice', range)),
      may,
    )
  })

void test('read and write permissions are independent', () => {
  const world = new World()
  world.addRole('r', [
    ['r', READ],
    ['w', WRITE],
    ['x', READWRITE],
  ])
  world.addUser('alice', 'r')
  world.enable()
  const keys = ['r', 'w', 'x']
  const may = (check: 'checkRead' | 'checkWrite'): string[] =>
    keys.filter((key) => outcome(() => world.store[check](world.as('alice'), bytes(key))) === undefined)
  assert.deepEqual(
    [may('checkRead'), may('checkWrite')],
    [
      ['r', 'x'],
      ['w', 'x'],
    ],
  )
})

void test('a request needs a user that exists and a current auth revision', () => {
  const world = new World()
  world.addUser('alice')
  world.enable()
  const { store } = world
  const key = bytes('a')
  assert.equal(
    outcome(() => store.checkRead(undefined, key)),
    'userEmpty',
  )
  assert.equal(
    outcome(() => store.checkRead(world.as('nobody'), key)),
    'permissionDenied',
  )
  assert.equal(
    outcome(() => store.checkRead(world.as('root'), key)),
    undefined,
  )
  assert.equal(
    outcome(() => store.checkRoot(undefined)),
    'userEmpty',
  )
  assert.equal(
    outcome(() => store.checkRoot(world.as('nobody'))),
    'userNotFound',
  )
  assert.equal(
    outcome(() => store.checkRoot(world.as('alice'))),
    'permissionDenied',
  )
  const before = world.as('root')
  store.addRole('r')
  assert.equal(
    outcome(() => store.checkRead(before, key)),
    'authOldRevision',
  )
  assert.equal(
    outcome(() => store.checkRoot(before)),
    undefined,
  )
  store.disable()
  assert.equal(
    outcome(() => store.checkRead(undefined, key)),
    undefined,
  )
})

void test('a permission for the same range is replaced, unless another begins with its key before it, as in etcd', () => {
  const world = new World()
  world.addRole('r', [
    ['a-b', READWRITE],
    ['a-b', READ],
    ['a-c', READWRITE],
    ['a-c', READ],
  ])
  const types = world.store
    .permissionsOf('r')
    .map(({ permType, rangeEnd }) => `${String.fromCharCode(...rangeEnd)}${permType}`)
  assert.deepEqual(types, ['b0', 'c2', 'c0'])
})

void test('a deleted role leaves its users', () => {
  const world = new World()
  world.addRole('r', [['a', READ]])
  world.addUser('alice', 'r')
  world.store.deleteRole('r')
  assert.deepEqual(world.store.rolesOf('alice'), [])
})

void test('names that are long or not UTF-8 survive a reload', () => {
  const { store } = new World()
  const names = ['r'.repeat(1025), 'r\udcfe', 'r\udcff']
  for (const name of names) store.addRole(name)
  store.reload()
  assert.deepEqual(store.roleNames(), names)
})

void test('a name that exceeds the key size limit of bbolt is rejected', () => {
  const { store } = new World()
  assert.equal(
    outcome(() => store.addUser('u'.repeat(32_769), bytes('h'), WITH_PASSWORD)),
    'requestTooLarge',
  )
  assert.equal(
    outcome(() => store.addRole('r'.repeat(32_769))),
    'requestTooLarge',
  )
})
