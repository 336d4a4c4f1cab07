import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ApiError, authpb } from '@etcd-ts/api'
import { Lessor } from '@etcd-ts/lease'
import { SimBackendFile, SimClock } from '@etcd-ts/testkit'
import { authParts } from './testing/auth-parts.ts'

const bytes = (text: string): Uint8Array => Buffer.from(text, 'latin1')
const many = ['a', 'c'].flatMap((prefix) => Array.from({ length: 300 }, (_, i) => `${prefix}${i}`))

for (const { name, keys, isAllowed } of [
  { name: 'no keys', keys: [], isAllowed: true },
  { name: 'one permitted key', keys: ['a1'], isAllowed: true },
  { name: 'one forbidden key', keys: ['b1'], isAllowed: false },
  { name: 'keys in one permitted range', keys: ['a3', 'a1', 'a\xff'], isAllowed: true },
  { name: 'keys in two permitted ranges', keys: ['c1', 'a1', 'c0'], isAllowed: true },
  { name: 'a key between the permitted ranges', keys: ['a1', 'c1', 'b1'], isAllowed: false },
  { name: 'many keys in two permitted ranges', keys: many, isAllowed: true },
  { name: 'many keys, one of them between the permitted ranges', keys: [...many, 'b1'], isAllowed: false },
  { name: 'a key after the permitted ranges', keys: ['a1', 'd'], isAllowed: false },
]) {
  void test(`a user ${isAllowed ? 'may' : 'may not'} revoke a lease with ${name}`, () => {
    const clock = new SimClock()
    const backend = new SimBackendFile().open({ clock, onWriteFailed: (error) => assert.fail(String(error)) })
    const lessor = new Lessor({ backend, clock, minTtlSeconds: 2, persistsCheckpoints: () => false })
    lessor.grant(1n, 10n)
    const { authStore, access } = authParts({ backend, clock, lessor })
    for (const user of ['root', 'user']) authStore.addUser(user, bytes('hash'), { noPassword: false })
    authStore.addRole('role')
    for (const [from, to] of [
      ['a', 'b'],
      ['c', 'd'],
    ] as const) {
      const permission = { permType: authpb.PermissionType.READWRITE, key: bytes(from), rangeEnd: bytes(to) }
      authStore.grantPermission('role', permission)
    }
    authStore.grantRole('root', 'root')
    authStore.grantRole('user', 'role')
    authStore.enable()
    for (const key of keys) lessor.attach(1n, bytes(key))
    const end = (): void => access.writeLease({ user: 'user', authRevision: authStore.revision }, 1n)
    if (isAllowed) end()
    else assert.throws(end, (error) => error instanceof ApiError && error.reason === 'permissionDenied')
  })
}
