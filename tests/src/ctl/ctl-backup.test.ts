// The v2 `etcdctl backup` copies a data directory of either server, and the same server starts from the copy.
import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { systemDisk } from '@etcd-ts/platform'
import { ServerProcess, eventually, makeTempDir, ourCtlCommand, tier } from '@etcd-ts/testkit'
import { Wal } from '@etcd-ts/wal'
import { ours, real, skipWithoutReal } from '../common/mixed-programs.ts'
import { V2Client } from '../v2/v2-client.ts'

const TREE = '/v2/keys/?recursive=true&sorted=true'
const FLAGS = ['--enable-v2', '--snapshot-count=150']

function backup(...args: string[]): { status: number | null; stderr: string } {
  const [program = '', ...before] = ourCtlCommand()
  const env = { ...process.env, ETCDCTL_API: '2' }
  const { status, stderr } = spawnSync(program, [...before, 'backup', ...args], { env, encoding: 'utf8' })
  return { status, stderr }
}

/** A v3 request through the JSON gateway. */
async function callV3(server: ServerProcess, path: string, body: object): Promise<unknown> {
  const response = await fetch(`${server.clientUrl}/v3/kv/${path}`, {
    method: 'POST',
    body: JSON.stringify(body),
  })
  return response.json()
}

const V3_KEY = btoa('v3key')

for (const { program, name, skip } of [
  { program: ours, name: 'etcd-ts', skip: false },
  { program: real, name: 'real etcd', skip: skipWithoutReal },
]) {
  for (const withV3 of [false, true]) {
    for (const writes of [20, 400]) {
      const title = `a backup of ${name}${withV3 ? ' with the keys of API 3' : ''} after ${writes} writes is a cluster of its own`
      const isVariant = withV3 !== (writes === 400) || (program !== ours && !withV3)
      void test(title, { skip, ...tier('long', isVariant) }, async (t) => {
        const server = await ServerProcess.start(t, { program, flags: FLAGS })
        const client = new V2Client(t, server.clientUrl)
        for (let i = 0; i < writes; i++) await client.event('PUT', `/v2/keys/dir/${i % 30}`, `value=${i}`)
        await callV3(server, 'put', { key: V3_KEY, value: btoa('kept') })
        await client.event('POST', '/v2/keys/queue', 'value=last')
        const { body: tree } = await client.ask({ method: 'GET', path: TREE })
        await server.stop()

        const target = join(makeTempDir(t, 'backup'), 'copy.etcd')
        const flags = [`--data-dir=${server.dataDir}`, `--backup-dir=${target}`]
        const { status, stderr } = backup(...flags, ...(withV3 ? ['--with-v3'] : []))
        assert.equal(status, 0, stderr)
        // The snapshot holds the first entries of the cluster.
        if (writes < 100)
          assert.match(stderr, /^[\d-]{10} [\d:.]{15} I \| ignoring EntryConfChange raft entry$/m)

        const copy = await ServerProcess.start(t, {
          program,
          dataDir: target,
          flags: [...FLAGS, '--force-new-cluster'],
        })
        const copied = new V2Client(t, copy.clientUrl)
        const shown = await copied.ask({ method: 'GET', path: TREE })
        // Indexes also count the entries that the copy leaves out.
        const withoutIndexes = (text: string): string => text.replace(/(Index":|0{9,})\d+/g, '$1')
        assert.equal(withoutIndexes(shown.body), withoutIndexes(tree))
        const { count = '0' } = (await callV3(copy, 'range', { key: V3_KEY })) as { count?: string }
        assert.equal(count, withV3 ? '1' : '0')
        await copied.event('PUT', '/v2/keys/new', 'value=1')
        assert.notDeepEqual(await callV3(copy, 'put', { key: V3_KEY, value: btoa('new') }), {})
        assert.ok(existsSync(server.dataDir))
      })
    }
  }
}

for (const { program, name, skip } of [
  { program: ours, name: 'etcd-ts', skip: false },
  { program: real, name: 'real etcd', skip: skipWithoutReal },
]) {
  void test(
    `a backup of a running ${name} has its last write`,
    { skip, ...tier('long', program !== ours) },
    async (t) => {
      const server = await ServerProcess.start(t, { program, flags: FLAGS })
      await new V2Client(t, server.clientUrl).event('PUT', '/v2/keys/last', 'value=1')
      const log = join(server.dataDir, 'member', 'wal')
      await eventually('the last entry to be known as committed', 120_000, async () => {
        const { hardState, entries } = Wal.read(systemDisk, log, { index: 0, term: 0 })
        return hardState?.commit === entries.at(-1)?.index || undefined
      })
      const target = join(makeTempDir(t, 'backup'), 'copy.etcd')
      const flags = [`--data-dir=${server.dataDir}`, `--backup-dir=${target}`]
      const { status, stderr } = backup(...flags)
      assert.equal(status, 0, stderr)
      const copy = await ServerProcess.start(t, {
        program,
        dataDir: target,
        flags: [...FLAGS, '--force-new-cluster'],
      })
      const kept = await new V2Client(t, copy.clientUrl).event('GET', '/v2/keys/last')
      assert.equal(kept?.node.value, '1')

      const again = backup(...flags)
      assert.equal(again.status, 1)
      assert.match(
        again.stderr,
        /failed creating backup snapshot dir .*: expected ".*" to be empty, got \[".*db".*\]\n$/,
      )
    },
  )
}

void test('the command says why it cannot copy a directory', async (t) => {
  const folder = makeTempDir(t, 'backup')
  const nothing = backup(`--data-dir=${folder}/nothing`, `--backup-dir=${folder}/copy`)
  assert.equal(nothing.status, 1)
  assert.match(nothing.stderr, /open .*nothing\/member\/snap: no such file or directory\n$/)
  const server = await ServerProcess.start(t, {})
  const running = backup('--with-v3', `--data-dir=${server.dataDir}`, `--backup-dir=${folder}/copy`)
  assert.equal(running.status, 1)
  assert.match(running.stderr, /is in use: stop the member first\n$/)
})
