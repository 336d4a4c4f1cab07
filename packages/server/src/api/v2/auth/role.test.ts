import assert from 'node:assert/strict'
import { test } from 'node:test'
import { V2AuthError } from './auth-error.ts'
import { changePermissions, mayAccess, rootRole } from './role.ts'

const READ = { write: false, recursive: false }

// Each row: a readable pattern, a key, and whether a plain and a recursive read are allowed.
for (const [path, key, alone, withAll] of [
  ['/*', '/a', true, true],
  ['/*', '', false, false],
  ['*', '', true, true],
  ['/a', '/a', true, false],
  ['/a', '/a/b', false, false],
  ['/a/*', '/a', false, false],
  ['/a/*', '/a/b/c', true, true],
  ['/a*', '/ab', true, true],
  ['/a*b', '/axb', false, false],
  ['/_hidden/*', '/_hidden/x', true, true],
] as const) {
  void test(`who may read ${path} ${alone ? 'may' : 'may not'} read "${key}"${withAll ? ', and all below' : ''}`, () => {
    const role = { name: 'some', permissions: { read: [path], write: null } }
    assert.equal(mayAccess(role, key, READ), alone)
    assert.equal(mayAccess(role, key, { ...READ, recursive: true }), withAll)
    assert.equal(mayAccess(role, key, { ...READ, write: true }), false)
  })
}

void test('root may do everything', () => {
  assert.equal(mayAccess(rootRole, '', { write: true, recursive: true }), true)
})

void test('permissions are granted and revoked, in the order of their bytes', () => {
  const none = { read: null, write: null }
  const before = { read: ['/b'], write: ['/w'] }
  const granted = changePermissions(before, { read: ['/é', '/a'], write: null }, none)
  assert.deepEqual(granted, { read: ['/a', '/b', '/é'], write: ['/w'] })
  assert.deepEqual(changePermissions(granted, none, { read: ['/b', '/unknown'], write: ['/w'] }), {
    read: ['/a', '/é'],
    write: [],
  })
  assert.throws(
    () => changePermissions(before, { read: null, write: ['/w'] }, none),
    new V2AuthError(409, 'Granting duplicate write permission /w'),
  )
})
