import assert from 'node:assert/strict'
import { execFileSync, spawnSync } from 'node:child_process'
import { test } from 'node:test'
import { bytesOf, shellWord } from '@etcd-ts/api'
import { changeCommands, deleteCommands, getCommands, listCommands, putCommands } from './key-commands.ts'

const target = { member: 'http://localhost:2379', user: undefined }
const skip =
  spawnSync('bash', ['--version']).error !== undefined && process.env['CI'] !== 'true' && 'bash is missing'

test('a command matches its action', () => {
  assert.deepEqual(getCommands(target, '/config/color', 7), {
    etcdctl: 'etcdctl get --rev=7 /config/color',
    curl: `curl -s http://localhost:2379/v3/kv/range -d '{"key":"L2NvbmZpZy9jb2xvcg==","revision":"7"}'`,
  })
  assert.equal(putCommands(target, 'greeting', 'hello you').etcdctl, "etcdctl put greeting 'hello you'")
  assert.equal(listCommands(target, '', undefined).etcdctl, "etcdctl get --keys-only --prefix ''")
})

test('a write compares the mod revision', () => {
  assert.equal(
    changeCommands(target, 'a"b', 'x\ny', 7).etcdctl,
    `etcdctl txn <<'END'\nmod("a\\"b") = "7"\n\nput "a\\"b" "x\\ny"\n\n\nEND`,
  )
  assert.match(
    deleteCommands(target, 'a', 7).curl,
    /"modRevision":"7".*"requestDeleteRange":\{"key":"YQ=="\}/,
  )
})

test('a command uses the endpoint and user of the page', () => {
  const { etcdctl, curl } = getCommands({ member: 'https://etcd:2379/a', user: 'ada' }, 'k')
  assert.equal(etcdctl, 'etcdctl --endpoints=https://etcd:2379/a --user=ada get k')
  assert.equal(curl, `curl -s https://etcd:2379/a/v3/kv/range -H "Authorization: $TOKEN" -d '{"key":"aw=="}'`)
})

for (const text of [
  'plain',
  'two words',
  "it's",
  '$HOME `id` "x" \\',
  '配置',
  'a\tb\n',
  'x\udcffy',
  "'\u0007'",
]) {
  test(`a shell reads ${JSON.stringify(text)} as one word`, { skip }, () => {
    const read = execFileSync('bash', ['--norc', '-c', `printf %s ${shellWord(text)}`])
    assert.deepEqual([...read], [...bytesOf(text)])
  })
}
