import assert from 'node:assert/strict'
import { test } from 'node:test'
import { authpb } from '@etcd-ts/api'
import { allowingRoles, type RolePermissions } from './allowing-roles.ts'

const { READ, WRITE, READWRITE } = authpb.PermissionType

function role(
  name: string,
  ...permissions: readonly (readonly [type: authpb.PermissionType, key: string, end?: string])[]
): RolePermissions {
  return {
    role: name,
    permissions: permissions.map(([permType, key, end = '']) => {
      return { permType, key: Buffer.from(key), rangeEnd: Buffer.from(end) }
    }),
  }
}

const roles = [
  role('point', [READ, 'a'], [WRITE, 'w']),
  role('low', [READ, 'b', 'd']),
  role('high', [READWRITE, 'd', 'f']),
  role('late', [READ, 'x', '\0']),
]

for (const { name, access = 'read', key, end = '', allowed } of [
  { name: 'a key by itself', key: 'a', allowed: ['point'] },
  { name: 'a key inside a range', key: 'c', allowed: ['low'] },
  { name: 'the end of a range is not inside', key: 'f', allowed: undefined },
  { name: 'a permission to write allows no reading', key: 'w', allowed: undefined },
  { name: 'a permission to read allows no writing', access: 'write', key: 'a', allowed: undefined },
  { name: 'both are allowed by readwrite', access: 'write', key: 'e', allowed: ['high'] },
  { name: 'a part of a range', key: 'b', end: 'c', allowed: ['low'] },
  { name: 'ranges of two roles that touch', key: 'b', end: 'f', allowed: ['low', 'high'] },
  { name: 'ranges with a gap before them', key: 'a', end: 'f', allowed: undefined },
  { name: 'more than any range', key: 'd', end: 'g', allowed: undefined },
  { name: 'everything from a key on', key: 'y', end: '\0', allowed: ['late'] },
  { name: 'everything from a key on, where ranges end', key: 'b', end: '\0', allowed: undefined },
] satisfies {
  name: string
  access?: 'read' | 'write'
  key: string
  end?: string
  allowed: string[] | undefined
}[]) {
  void test(`allowingRoles: ${name}`, () => {
    const keys = { key: Buffer.from(key), rangeEnd: Buffer.from(end) }
    assert.deepEqual(allowingRoles(roles, access, keys), allowed)
  })
}
