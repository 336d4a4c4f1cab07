import assert from 'node:assert/strict'
import { test } from 'node:test'
import { changeV2Commands, deleteV2Commands } from './v2-commands.ts'

const target = { member: 'http://localhost:2379', user: undefined }

test('v2 writes and deletes compare the modified index', () => {
  assert.deepEqual(changeV2Commands(target, '/a b', 'x&y', 7), {
    etcdctl: "ETCDCTL_API=2 etcdctl set --swap-with-index=7 '/a b' 'x&y'",
    curl: "curl -s -X PUT -d prevIndex=7 --data-urlencode 'value=x&y' http://localhost:2379/v2/keys/a%20b",
  })
  assert.deepEqual(deleteV2Commands({ ...target, user: 'ada' }, '/a', 7), {
    etcdctl: 'ETCDCTL_API=2 etcdctl --username=ada rm --with-index=7 /a',
    curl: "curl -s -u ada -X DELETE 'http://localhost:2379/v2/keys/a?prevIndex=7'",
  })
})
