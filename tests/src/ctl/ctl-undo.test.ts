// `etcdctl diff` and `undo`, on servers of this project and of etcd, and the functions of the client behind them.
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { text as readText } from 'node:stream/consumers'
import { test } from 'node:test'
import { Client, type KeyChange, changesBetween, prefixEnd, undoChanges } from '@etcd-ts/client'
import { ServerProcess, freeAfter, ourCtlCommand, tier } from '@etcd-ts/testkit'
import { ours, real, skipWithoutReal } from '../common/mixed-programs.ts'
import { runTool, runWell } from './run-tool.ts'

for (const { program, skip } of [
  { program: ours, skip: false },
  { program: real, skip: skipWithoutReal },
]) {
  void test(
    `keys of ${program.title} go back to a revision`,
    { skip, ...tier('long', program !== ours) },
    async (t) => {
      const { endpoint } = await ServerProcess.start(t, { program })
      const ctl = (...args: string[]): Promise<string> =>
        runWell(ourCtlCommand(), `--endpoints=${endpoint}`, ...args)
      await ctl('put', 'app/color', 'blue')
      await ctl('put', 'app/gone', 'kept')
      await ctl('put', 'other', '1')
      await ctl('put', 'app/color', 'green')
      await ctl('del', 'app/gone')
      await ctl('put', 'app/new', 'extra')
      await ctl('put', 'other', '2')
      const forth = 'app/color\n-blue\n+green\napp/gone\n-kept\napp/new\n+extra\n'
      assert.equal(await ctl('diff', '4', '0', 'app/', '--prefix'), forth)
      assert.equal(await ctl('diff', '4', '5'), 'app/color\n-blue\n+green\n')

      for (const flags of [[], ['--rev=4'], ['--rev=4', '--apply']]) {
        const { stderr } = await runTool(ourCtlCommand(), `--endpoints=${endpoint}`, 'undo', 'app/', ...flags)
        assert.match(stderr, /add --prefix/)
      }

      const undo = ['undo', 'app/', '--prefix', '--rev=4']
      assert.equal(await ctl(...undo), 'app/color\n-green\n+blue\napp/gone\n+kept\napp/new\n-extra\n')
      assert.equal(await ctl('get', 'app/color'), 'app/color\ngreen\n')
      assert.equal(await ctl(...undo, '--apply'), '3 keys restored\n')
      assert.equal(await ctl('get', '', '--prefix'), 'app/color\nblue\napp/gone\nkept\nother\n2\n')
      assert.equal(await ctl(...undo), '')

      const back = ['undo', 'other', '--rev=4', '--apply']
      const refused = await runTool(ourCtlCommand(), `--endpoints=${endpoint}`, ...back, '-w', 'table')
      assert.deepEqual([refused.code, await ctl('get', 'other')], [4, 'other\n2\n'])
      assert.equal(await ctl(...back, '-w', 'json'), '{"restored":1,"refused":0,"expired":0}\n')

      await ctl('compaction', '6')
      const { code, stderr } = await runTool(ourCtlCommand(), `--endpoints=${endpoint}`, ...undo)
      assert.deepEqual([code, stderr], [1, 'Error: etcdserver: mvcc: required revision has been compacted\n'])
    },
  )
}

void test('keys that another program changes meanwhile are left alone, and those whose lease has ended', async (t) => {
  const { endpoint } = await ServerProcess.start(t)
  const client = await Client.connect({ endpoints: [endpoint] })
  freeAfter(t, () => client.close())
  const keyOf = (i: number): Buffer => Buffer.from(`key ${String(i).padStart(4, '0')}`)
  /** Puts 1500 keys, more than a page of the comparison, and returns the revision. */
  const putAll = async (text: string): Promise<bigint> => {
    let revision = 0
    for (let from = 0; from < 1500; from += 100) {
      const puts = Array.from({ length: 100 }, (_, i) => ({
        request: {
          case: 'requestPut' as const,
          value: { key: keyOf(from + i), value: Buffer.from(text) },
        },
      }))
      revision = (await client.kv.txn({ success: puts })).header?.revision ?? 0
    }
    return BigInt(revision)
  }
  const { ID: lease } = await client.lease.grant({ TTL: 100n })
  await client.kv.put({ key: Buffer.from('key'), value: Buffer.from('leased'), lease })
  const from = await putAll('old')
  await client.lease.revoke({ ID: lease })
  await putAll('new')

  const range = { key: Buffer.from('key'), rangeEnd: prefixEnd(Buffer.from('key')) }
  const changes: KeyChange[] = []
  for await (const change of changesBetween(client.kv, range, { from })) changes.push(change)
  assert.equal(changes.length, 1501)
  await client.kv.put({ key: keyOf(250), value: Buffer.from('newer') })
  assert.deepEqual(await undoChanges(client, changes), { restored: 1499, refused: 1, expired: 1 })
  const valueOf = async (i: number): Promise<string> =>
    Buffer.from((await client.kv.range({ key: keyOf(i) })).kvs[0]!.value).toString()
  assert.deepEqual([await valueOf(0), await valueOf(249), await valueOf(250)], ['old', 'old', 'newer'])
  // Another attempt takes the newer value for what is to be undone.
  const again = await undoChanges(client, changesBetween(client.kv, range, { from }))
  assert.deepEqual(again, { restored: 1, refused: 0, expired: 1 })
})

void test('undo reports what it has done when a key is too large, and when it is interrupted', async (t) => {
  const { endpoint } = await ServerProcess.start(t, { flags: ['--max-request-bytes=1024'] })
  const client = await Client.connect({ endpoints: [endpoint] })
  freeAfter(t, () => client.close())
  const rangeOf = (prefix: string) => ({ key: Buffer.from(prefix), rangeEnd: prefixEnd(Buffer.from(prefix)) })
  const putAndDelete = async (prefix: string, names: string[]) => {
    await Promise.all(names.map((name) => client.kv.put({ key: Buffer.from(prefix + name) })))
    const { revision } = (await client.kv.deleteRange(rangeOf(prefix))).header!
    const undo = [`--endpoints=${endpoint}`, 'undo', prefix, '--prefix', `--rev=${revision - 1}`, '--apply']
    return { revision, undo }
  }

  // A put names its key once, and an undo three times.
  const large = await runTool(
    ourCtlCommand(),
    ...(await putAndDelete('l/', ['a', 'b'.repeat(500), 'c'])).undo,
  )
  assert.deepEqual([large.code, large.stdout], [1, '2 keys restored\n'])
  assert.match(large.stderr, /^! l\/b+ \(skipped: exceeds --max-request-bytes\)$/m)
  assert.equal((await client.kv.range(rangeOf('l/'))).count, 2)

  // Each of these needs a transaction of its own, so the undo has far to go when the signal arrives.
  const names = Array.from({ length: 2000 }, (_, i) => String(i).padStart(200, '0'))
  const { revision, undo } = await putAndDelete('i/', names)
  const [program, ...args] = [...ourCtlCommand(), ...undo]
  const child = spawn(program!, args)
  freeAfter(t, () => void child.kill('SIGKILL'))
  const ended = Promise.all([readText(child.stdout), readText(child.stderr), once(child, 'exit')])
  for await (const { events } of client.watch({ ...rangeOf('i/'), startRevision: BigInt(revision + 2) }))
    if (events.length > 0) break
  child.kill('SIGINT')
  const [stdout, stderr] = await ended
  assert.equal(child.exitCode, 1)
  assert.match(stderr, /The undo is incomplete/)
  const unreported = (await client.kv.range(rangeOf('i/'))).count - Number.parseInt(stdout)
  assert.ok([0, stderr.match(/^\? /gm)?.length].includes(unreported), stdout + stderr)
})
