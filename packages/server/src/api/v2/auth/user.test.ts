import assert from 'node:assert/strict'
import { test } from 'node:test'
import { parseFields } from './auth-json.ts'
import { parseUser, parseUserRequest } from './user.ts'

const rolesOf = (stored: string): readonly string[] | null => parseUser(parseFields(stored)).roles

void test('user root has the role root, whatever was revoked', () => {
  assert.deepEqual(rolesOf('{"user":"root","password":"","roles":[]}'), ['root'])
  assert.deepEqual(rolesOf('{"user":"root","password":"","roles":null}'), ['root'])
  assert.deepEqual(rolesOf('{"user":"root","password":"","roles":["a","root"]}'), ['a', 'root'])
  assert.deepEqual(rolesOf('{"user":"other","password":"","roles":["a"]}'), ['a'])
})

void test('a lone surrogate in a password is U+FFFD, as in etcd', () => {
  const { password } = parseUserRequest(parseFields(String.raw`{"password":"\udce4-\ud800-\ud83d\ude00"}`))
  assert.equal(password, '\ufffd-\ufffd-😀')
})
