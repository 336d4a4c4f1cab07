// `etcdctl history`, and the function of the client behind it, on servers of this project and of etcd.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { etcdserverpb, mvccpb } from '@etcd-ts/api'
import { Client, historyOf, prefixEnd } from '@etcd-ts/client'
import { ServerProcess, freeAfter, ourCtlCommand, reservePort, tier } from '@etcd-ts/testkit'
import { ours, real, skipWithoutReal } from '../common/mixed-programs.ts'
import { runTool, runWell } from './run-tool.ts'

for (const { program, skip } of [
  { program: ours, skip: false },
  { program: real, skip: skipWithoutReal },
]) {
  void test(
    `the history of keys of ${program.title}`,
    { skip, ...tier('long', program !== ours) },
    async (t) => {
      const { endpoint } = await ServerProcess.start(t, { program })
      const ctl = (...args: string[]): Promise<string> =>
        runWell(ourCtlCommand(), `--endpoints=${endpoint}`, ...args)
      assert.equal(await ctl('history', 'app/gone'), '')
      await ctl('put', 'app/gone', 'one')
      await ctl('put', 'app/kept', 'blue')
      await ctl('del', 'app/gone')
      await ctl('put', 'app/gone', 'two')
      await ctl('del', 'app/gone')
      await ctl('put', 'other', '1')
      const late = '5 PUT\napp/gone\ntwo\n6 DELETE\napp/gone\n\n'
      assert.equal(await ctl('history', 'app/gone'), `2 PUT\napp/gone\none\n4 DELETE\napp/gone\n\n${late}`)
      const all = `2 PUT\napp/gone\none\n3 PUT\napp/kept\nblue\n4 DELETE\napp/gone\n\n${late}`
      assert.equal(await ctl('history', 'app/', '--prefix'), all)

      await ctl('compaction', '4')
      assert.equal(await ctl('history', 'app/gone'), late)
      assert.equal(await ctl('history', 'app/', '--prefix'), `3 PUT\napp/kept\nblue\n${late}`)
      await ctl('compaction', '7')
      assert.equal(await ctl('history', 'app/gone'), '')
      assert.equal(await ctl('history', 'app/', '--prefix'), '3 PUT\napp/kept\nblue\n')
    },
  )

  void test(
    `a long history of ${program.title}, which a watch tells in parts`,
    { skip, ...tier('long', program !== ours) },
    async (t) => {
      const { endpoint } = await ServerProcess.start(t, { program })
      const client = await Client.connect({ endpoints: [endpoint] })
      freeAfter(t, () => client.close())
      const key = Buffer.from('key')
      const puts = Array.from({ length: 1500 }, (_, i) =>
        client.kv.put({ key, value: Buffer.from(String(i)) }),
      )
      await Promise.all(puts)
      await client.kv.deleteRange({ key })
      await client.kv.put({ key: Buffer.from('other') })
      const versions: number[] = []
      for await (const { kv } of historyOf(client, { key, rangeEnd: prefixEnd(key) }))
        versions.push(kv!.version)
      assert.deepEqual(versions, [...puts.map((_, i) => i + 1), 0])
    },
  )
}

void test('a history in every format', async (t) => {
  const { endpoint } = await ServerProcess.start(t)
  const ctl = (...args: string[]): Promise<string> =>
    runWell(ourCtlCommand(), `--endpoints=${endpoint}`, ...args)
  await ctl('put', 'key', 'value')
  await ctl('del', 'key')
  const show = (format: string): Promise<string> => ctl('history', 'key', '-w', format)
  assert.deepEqual(JSON.parse(await show('json')), {
    events: [
      { kv: { key: 'a2V5', create_revision: 2, mod_revision: 2, version: 1, value: 'dmFsdWU=' } },
      { type: mvccpb.EventType.DELETE, kv: { key: 'a2V5', mod_revision: 3 } },
    ],
  })
  const { events } = etcdserverpb.WatchResponse.decode(Buffer.from(await show('protobuf'), 'latin1'))
  assert.deepEqual(
    events.map(({ kv }) => kv?.modRevision),
    [2, 3],
  )
  assert.match(await show('table'), /^\| +2 \| +PUT \| "key" \| "value" \| +1 \| +0 \|$/m)
  assert.match(await show('fields'), /^"Type" : DELETE\n"Key" : "key"\n/m)
})

for (const command of ['history a', 'diff 1 2', 'undo --rev=1 a', 'undo --rev=1 --apply a']) {
  void test(`${command} fails after --command-timeout if no member is reachable`, async (t) => {
    const flags = [`--endpoints=127.0.0.1:${await reservePort(t)}`, '--command-timeout=100ms']
    const { code, stderr } = await runTool(ourCtlCommand(), ...flags, ...command.split(' '))
    assert.deepEqual([code, stderr], [1, 'Error: context deadline exceeded\n'])
  })
}
