import assert from 'node:assert/strict'
import { test } from 'node:test'
import { versionText } from './version.ts'

void test('--version has the four lines of etcd', () => {
  assert.match(
    versionText(),
    /^etcd Version: 3\.7\.4\nGit SHA: etcd-ts .*\nGo Version: Node\.js v.*\nGo OS\/Arch: \w+\/\w+\n$/,
  )
})
