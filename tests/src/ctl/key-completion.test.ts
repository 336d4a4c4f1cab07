// Presses Tab in an interactive bash, because Readline edits what a completion script returns.
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { text } from 'node:stream/consumers'
import { test } from 'node:test'
import { bytesOf } from '@etcd-ts/api'
import { Client } from '@etcd-ts/client'
import { ServerProcess, freeAfter, makeTempDir, repositoryRoot } from '@etcd-ts/testkit'

const MIXED = `/a:b '"$(echo x)\`!*é'`

const CASES: readonly (readonly [keys: readonly string[], typed: string, word: string])[] = [
  [['/d/e', '/\x1b'], '/\t\t', '/d/e'],
  [[MIXED], '/\t', MIXED],
  [[MIXED], '/a:b\\ \t', MIXED],
  [[MIXED], "'/a\t", MIXED],
  [[MIXED], '"/a\t', MIXED],
  // The first Tab inserts the backslash that both candidates start with.
  [['/\\;pwd', '/ b'], '/\t\t \t', '/ b'],
  [['/\\$(pwd)'], '"/\\\t\\"', '/\\'],
  [['$;pwd;$'], '"\t', '$;pwd;$'],
  [["';pwd;'"], "'\t", "';pwd;'"],
  [['/$(pwd)'], '"/$\t"', '/$'],
  [['/a\u3000b'], '/a\u3000\t', '/a\u3000b'],
  [['--prefix', '~/a', 'k'], '\t', 'k'],
]

const skip = process.platform !== 'linux' && 'needs the C.UTF-8 locale, and a newer bash than that of macOS'

void test('bash completes a key to a single word that runs nothing', { skip }, async (t) => {
  const { endpoint } = await ServerProcess.start(t)
  const client = await Client.connect({ endpoints: [endpoint] })
  freeAfter(t, () => client.close())
  const cwd = makeTempDir(t)
  const env = {
    PATH: `${repositoryRoot}/bin:${process.env['PATH']}`,
    HISTFILE: '',
    HOME: cwd,
    LC_ALL: 'C.UTF-8',
  }
  for (const [keys, typed, word] of CASES) {
    await t.test(`${JSON.stringify(typed)} among ${JSON.stringify(keys)}`, async () => {
      await client.kv.deleteRange({ key: bytesOf('\0'), rangeEnd: bytesOf('\0') })
      for (const key of keys) await client.kv.put({ key: bytesOf(key) })
      // Detached, so that it leaves the terminal of the test run alone.
      const bash = spawn('bash', ['--norc', '-i'], {
        cwd,
        env,
        detached: true,
        stdio: ['pipe', 'pipe', 'ignore'],
      })
      bash.stdin.write('[ -f script ] || etcdctl completion bash > script; . ./script\n')
      bash.stdin.write(`show() { printf '%s\\n' "\${@:4}"; }\n`)
      bash.stdin.end(`etcdctl --endpoints=${endpoint} get ${typed}\x01show \n`) // Ctrl-A
      assert.equal(await text(bash.stdout), `${word}\n`)
    })
  }
})
