import assert from 'node:assert/strict'
import { test } from 'node:test'
import { NO_CRITERIA } from './criteria.ts'
import { searchCommands } from './search-commands.ts'

const target = { member: 'http://localhost:2379', user: undefined }

test('a search has equivalent commands', () => {
  const { etcdctl, curl } = searchCommands(target, '/a/', undefined, { ...NO_CRITERIA, inKey: `It's "X"` })
  const choose = String.raw`jq -r '.kvs[]? | select((.key | @base64d | ascii_downcase | contains("it'\''s \"x\""))) | .key | @base64d'`
  assert.equal(etcdctl, `etcdctl get -w json --prefix /a/ | ${choose}`)
  assert.equal(
    curl,
    `curl -s http://localhost:2379/v3/kv/range -d '{"key":"L2Ev","range_end":"AA=="}' | ${choose}`,
  )
})

test('the search command includes every filter', () => {
  const { etcdctl } = searchCommands(target, '', undefined, {
    inKey: '',
    inValue: 'b',
    bytesMin: 9,
    lease: 'ff',
  })
  assert.match(
    etcdctl,
    /select\(.*contains\("b"\)\) and .*utf8bytelength >= 9\) and .*tonumber == 255\)\) \|/,
  )
})
