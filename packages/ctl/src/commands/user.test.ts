import assert from 'node:assert/strict'
import { test } from 'node:test'
import { authpb, etcdserverpb } from '@etcd-ts/api'
import { run } from '../main.ts'
import { MemoryIo } from '../testing/memory-io.ts'
import { type StubMethod, startStub } from '../testing/stub-member.ts'

const { UserGet, RoleGet } = etcdserverpb.AuthService
const { READ, READWRITE } = authpb.PermissionType

const users: Readonly<Record<string, readonly string[]>> = { alice: ['reader', 'writer'], chief: ['root'] }
const roles: Readonly<Record<string, readonly authpb.PermissionInit[]>> = {
  reader: [{ permType: READ, key: Buffer.from('a'), rangeEnd: Buffer.from('c') }],
  writer: [{ permType: READWRITE, key: Buffer.from('c'), rangeEnd: Buffer.from('d') }],
}

const methods: readonly StubMethod[] = [
  [
    UserGet.path,
    {
      kind: 'unary',
      handle: (call, bytes) => {
        const { name } = UserGet.request.decode(bytes)
        call.respond(UserGet.response.encode({ roles: users[name] ?? [] }))
      },
    },
  ],
  [
    RoleGet.path,
    {
      kind: 'unary',
      handle: (call, bytes) => {
        const { role } = RoleGet.request.decode(bytes)
        call.respond(RoleGet.response.encode({ perm: roles[role] ?? [] }))
      },
    },
  ],
]

for (const { args, code, stdout } of [
  { args: ['alice', 'read', 'b'], code: 0, stdout: 'yes: reader\n' },
  { args: ['alice', 'write', 'b'], code: 1, stdout: 'no\n' },
  { args: ['alice', 'write', 'c', '--prefix'], code: 0, stdout: 'yes: writer\n' },
  { args: ['alice', 'read', 'b', 'd'], code: 0, stdout: 'yes: reader writer\n' },
  { args: ['alice', 'read', 'c', '--from-key'], code: 1, stdout: 'no\n' },
  { args: ['chief', 'write', '', '--prefix'], code: 0, stdout: 'yes: root\n' },
  { args: ['nobody', 'read', 'a', '-w', 'json'], code: 1, stdout: '{"allowed":false,"roles":[]}\n' },
  { args: ['alice', 'read', 'a', '-w', 'json'], code: 0, stdout: '{"allowed":true,"roles":["reader"]}\n' },
]) {
  void test(`user can ${args.join(' ')}`, async (t) => {
    const io = new MemoryIo({ ETCDCTL_ENDPOINTS: await startStub(t, methods) })
    assert.equal(await run(['user', 'can', ...args], io), code)
    assert.equal(io.stdout, stdout)
    assert.equal(io.stderr, '')
  })
}
