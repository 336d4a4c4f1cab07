// In the commands that etcd's tools lack, keys, values and names stay text.
import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { Client } from '@etcd-ts/client'
import {
  ClusterProcess,
  ServerProcess,
  findEtcd,
  freeAfter,
  makeTempDir,
  ourCtlCommand,
  repositoryRoot,
  skipWithout,
} from '@etcd-ts/testkit'
import { paste, runTool, runWell } from './run-tool.ts'

const TEXT = 'MARK\x1b[2J\x07\r\b\x7f\u009b\u202e.'
const CONTROL = /(?!\n)[\p{Cc}\p{Bidi_Control}]/u

/** The arguments of each run, in which `$T` is `TEXT`. Their output must name it, unless a comment says why not. */
const RUNS: Readonly<Record<string, readonly string[]>> = {
  'etcdctl audit': ['audit.json', 'audit.json -w json'],
  'etcdctl diff': ['1 0'],
  'etcdctl doctor': ['', '-w json'],
  'etcdctl du': ['', '-w table', '-w fields'],
  'etcdctl export': ['# writes it in base64', String.raw`"$(echo "$T" | tr -d '\33\7\10')"`],
  'etcdctl history': ['--prefix ""', '--prefix "" -w table', '--prefix "" -w fields'],
  'etcdctl import': [
    'keys.json --prune',
    'keys.json --apply',
    '<(sed s/MARK/x/ keys.json)',
    '<(echo "$T")',
    '"$T"',
  ],
  'etcdctl ls': ['', '-l --tree'],
  'etcdctl lease prune': ['--idle=0s # prints only numbers'],
  'etcdctl top': ['--once', '--once -w json'],
  'etcdctl undo': ['--prefix "$T"', '--prefix "" --rev=1'],
  'etcdctl user can': ['"$T" read k', '"$T" read k -w json', '"$T" read k -w fields'],
  'etcdctl member leave': ['--except=m1,"$T"x'],
  'etcdutl recover': ['"$DIR"', '"$DIR" -w table', '"$DIR" -w json', '"$DIR" -w fields'],
  'etcdutl check data': ['--data-dir "$DIR" # names no keys of an intact store'],
}
/** Earlier releases of etcd have these. */
const FORMER = [
  'etcdctl snapshot restore',
  'etcdctl snapshot status',
  'etcdutl backup',
  'etcdutl check v2store',
]

const etcd = findEtcd('3.7')

void test(
  'every command that etcd lacks is fed escape codes',
  { skip: skipWithout(etcd, 'etcd 3.7') ?? false },
  async () => {
    const missing: string[] = []
    for (const tool of ['etcdctl', 'etcdutl'] as const) {
      const reference = readFileSync(join(repositoryRoot, 'docs', 'reference', `${tool}.md`), 'utf8')
      for (const words of reference.match(/(?<=^### ).*/gm)!) {
        const command = `${tool} ${words}`
        if (command in RUNS || FORMER.includes(command) || /^(completion|options)/.test(words)) continue
        const { stdout } = await runTool([etcd![tool]].flat(), ...words.split(' '), '--help')
        if (!stdout.includes(command)) missing.push(command)
      }
    }
    assert.deepEqual(missing, [])
  },
)

void test('no command passes escape codes on', async (t) => {
  const directory = makeTempDir(t, 'escapes')
  const cluster = await ClusterProcess.start(t, { size: 1, flags: [`--audit-file=${directory}/audit.json`] })
  const { endpoint, server } = cluster.member('m1')
  const learner = await cluster.join({ name: TEXT, learner: true, flags: [] })
  await learner.kill()
  const client = Client.create({ endpoints: [endpoint] })
  freeAfter(t, () => client.close())
  await client.auth.roleAdd({ name: TEXT })
  await client.auth.roleGrantPermission({ name: TEXT, perm: { key: Buffer.from('k') } })
  await client.auth.userAdd({ name: TEXT, options: { noPassword: true } })
  await client.auth.userGrantRole({ user: TEXT, role: TEXT })
  writeFileSync(
    join(directory, 'keys.json'),
    JSON.stringify({ prefix: TEXT, keys: [{ key: TEXT, value: TEXT }] }),
  )
  for (const [command, runs] of Object.entries(RUNS)) {
    if (command.startsWith('etcdctl'))
      await client.kv.put({ key: Buffer.from(`${TEXT}/${TEXT}`), value: Buffer.from(TEXT) })
    else if (server.running) await server.stop()
    for (const args of runs) {
      const line = `T='${TEXT}' DIR='${server.dataDir}'; ETCDCTL_ENDPOINTS=${endpoint} ${command} ${args}`
      const { stdout, stderr } = await paste(line, directory)
      const shown = `${command} ${args}: ${JSON.stringify(stdout + stderr)}`
      assert.doesNotMatch(stdout + stderr, CONTROL, shown)
      assert.ok(args.includes('#') ? stderr === '' : shown.includes('MARK'), shown)
    }
  }
})

void test('top names the hot key, and the prefixes of du can be pasted into del', async (t) => {
  const { endpoint } = await ServerProcess.start(t)
  const client = Client.create({ endpoints: [endpoint] })
  freeAfter(t, () => client.close())
  const ctl = (...args: string[]): Promise<string> =>
    runWell(ourCtlCommand(), `--endpoints=${endpoint}`, ...args)
  for (let i = 0; i < 400; i++) await client.kv.range({ key: Buffer.from(`/app/${i % 2 === 0 ? 'hot' : i}`) })
  assert.match(await ctl('top', '--once'), /^HOTTEST KEYS.*\n\/app\/hot /m)

  const names = [`it's a "long" name that a table would wrap`, '$HOME;*`id`\\', '-键', TEXT]
  const keys = [...names.map((name) => Buffer.from(`${name}/k`)), Buffer.from('\xff/k', 'latin1')]
  for (const format of ['simple', 'table']) {
    for (const key of keys) await client.kv.put({ key })
    const rows = (await ctl('du', '--largest=0', '-w', format)).matchAll(
      /^[ |]+1 .*? B .*? B[ |]+(.*?)[ |]*$/gm,
    )
    const lines = Array.from(rows, ([, name]) => `etcdctl --endpoints=${endpoint} del --prefix -- ${name}`)
    assert.equal((await paste(lines.join('\n'), makeTempDir(t))).stdout, '1\n'.repeat(keys.length))
  }
})

void test('history prints ordinary text as it is', async (t) => {
  const { endpoint } = await ServerProcess.start(t)
  const client = Client.create({ endpoints: [endpoint] })
  freeAfter(t, () => client.close())
  const values = ['a\n\tb\n', 'a\r\nb\r', '\ufeff"键" \\ 👩\u200d💻', 'שלום\u200f!']
  for (const value of values) await client.kv.put({ key: Buffer.from('k'), value: Buffer.from(value) })
  const printed = await runWell(ourCtlCommand(), `--endpoints=${endpoint}`, 'history', 'k')
  for (const value of values) assert.ok(printed.includes(`\nk\n${value}\n`), JSON.stringify(value))
})
