import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ServerProcess } from '@etcd-ts/testkit'

void test('/debug/vars, which needs no credentials, omits the secrets of the command line', async (t) => {
  const flags = ['--discovery-user=name:swordfish', '--discovery-password', 'swordfish']
  const server = await ServerProcess.start(t, { flags })
  const page = await (await fetch(`${server.clientUrl}/debug/vars`)).text()
  assert.match(page, /"--discovery-password","<redacted>"/)
  assert.doesNotMatch(page, /swordfish/)
})
