import assert from 'node:assert/strict'
import { test } from 'node:test'
import { everything, prefix, range } from '@etcd-ts/client/web'
import {
  addUserCommands,
  grantPermissionCommands,
  grantRoleCommands,
  enableAuthCommands,
} from './auth-commands.ts'

const target = { member: 'http://localhost:2379', user: undefined }

test('passwords are prompted for and never appear in a command', () => {
  assert.deepEqual(addUserCommands(target, 'ada', true), {
    etcdctl: 'etcdctl user add ada',
    curl: String.raw`IFS= read -rs PASSWORD && curl -s http://localhost:2379/v3/auth/user/add -d '{"name":"ada","password":"'"$(printf %s "$PASSWORD" | sed 's/["\]/\\&/g')"'"}'`,
  })
})

test('names are quoted for the shell', () => {
  const { etcdctl, curl } = grantRoleCommands(target, "'$(id)'", 'app')
  assert.equal(etcdctl, String.raw`etcdctl user grant-role ''\''$(id)'\''' app`)
  assert.match(curl, /-d '\{"user":"'\\''\$\(id\)'\\''","role":"app"\}'$/)
})

for (const { name, keys, words } of [
  { name: 'one key', keys: '/a b', words: "app read '/a b'" },
  { name: 'a folder', keys: prefix('/app/'), words: '--prefix app read /app/' },
  { name: 'a range', keys: range('a', 'c'), words: 'app read a c' },
  { name: 'a range without an end', keys: range('a'), words: '--from-key app read a' },
  { name: 'all keys', keys: everything, words: "--prefix app read ''" },
]) {
  test(`etcdctl arguments for ${name}`, () => {
    const { etcdctl } = grantPermissionCommands(target, 'app', { keys, access: 'read' })
    assert.equal(etcdctl, `etcdctl role grant-permission ${words}`)
  })
}

test('enabling authentication first creates the root user and grants its role', () => {
  assert.equal(enableAuthCommands(target, undefined).etcdctl, 'etcdctl auth enable')
  assert.equal(
    enableAuthCommands(target, 'user').etcdctl,
    'etcdctl user add root &&\netcdctl user grant-role root root &&\netcdctl auth enable',
  )
})
