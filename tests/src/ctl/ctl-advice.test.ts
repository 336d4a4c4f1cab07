// Full stores and leaks: the commands that `doctor` and `undo` print are pasted into a shell, and lose nothing unannounced.
import assert from 'node:assert/strict'
import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { suite, test } from 'node:test'
import { Client } from '@etcd-ts/client'
import {
  ClusterProcess,
  type Scope,
  type ServerProgram,
  eventually,
  findEtcd,
  freeAfter,
  makeTempDir,
  ourServer,
  skipWithout,
  tier,
} from '@etcd-ts/testkit'
import { paste } from './run-tool.ts'

const WAIT_MS = 120_000
const QUOTA_BYTES = 2_000_000
/** One percent of the quota. */
const VALUE = Buffer.alloc(QUOTA_BYTES / 100, 'v')
const APP = { key: Buffer.from("/it's $app/"), rangeEnd: Buffer.from("/it's $app0") }
const UNDO = String.raw`undo --prefix "/it's \$app/"`
const etcd = findEtcd('3.7')?.server
const withEtcd = { skip: skipWithout(etcd, 'etcd 3.7') ?? false }

async function stage(scope: Scope, program: ServerProgram, size: number, quotaBytes = QUOTA_BYTES) {
  // A batch limit of 1 lets no burst pass the quota.
  const flags = [
    '--unsafe-no-fsync',
    `--quota-backend-bytes=${quotaBytes}`,
    ...(quotaBytes === QUOTA_BYTES ? ['--backend-batch-limit=1'] : []),
  ]
  const cluster = await ClusterProcess.start(scope, { program, size, flags })
  const client = Client.create({ endpoints: cluster.endpoints })
  freeAfter(scope, () => client.close())
  const directory = makeTempDir(scope, 'advice')
  const shell = async (line: string, expectedCode = 0): Promise<string> => {
    const { code, stdout, stderr } = await paste(line, directory)
    assert.equal(code, expectedCode, `${line}\n${stdout}${stderr}`)
    return stdout + stderr
  }
  const put = (key: string) => client.kv.put({ key: Buffer.from(key), value: VALUE })
  return {
    cluster,
    client,
    directory,
    shell,
    put,
    ctl: (args: string, code = 0) =>
      shell(`etcdctl --endpoints=${cluster.endpoints.join(',')} --command-timeout=60s ${args}`, code),
    /** Writes the application's keys, and fills the rest of the store with `keyOf`. @returns the revision before the delete */
    async fillAndDelete(keys: number, keyOf: (i: number) => string = () => 'churn'): Promise<number> {
      // In one commit, because the pages that etcd frees with each can take a quarter of this quota.
      const success = Array.from({ length: keys }, (_, i) => {
        const value = { key: Buffer.from(`${APP.key.toString()}${i}`), value: VALUE }
        return { request: { case: 'requestPut', value } } as const
      })
      await client.kv.txn({ success })
      await assert.rejects(async () => {
        for (let i = 0; ; i++) await put(keyOf(i))
      }, /space exceeded/)
      return (await client.kv.deleteRange(APP)).header!.revision - 1
    },
    restoredKeys: async () =>
      (await client.kv.range(APP)).kvs.filter(({ value }) => VALUE.equals(value)).length,
    acceptsWrites: () => eventually('a write', WAIT_MS, () => put('churn').catch(() => undefined)),
  }
}

function commandsIn(text: string): string[] {
  return text.match(/(?<=^ +)etcdctl .*/gm) ?? assert.fail(text)
}

void suite('advice', { concurrency: 4 }, () => {
  for (const { title, program, options } of [
    { title: 'etcd-ts', program: ourServer(), options: {} },
    { title: 'etcd', program: etcd!, options: withEtcd },
  ]) {
    const isOurs = program !== etcd
    void test(
      `${title}: a delete can be undone after the compaction that doctor suggests`,
      { ...options, ...tier('long', !isOurs) },
      async (t) => {
        const { ctl, shell, ...store } = await stage(t, program, 1)
        const revision = await store.fillAndDelete(10)
        const advice = await ctl('doctor', 7)
        assert.match(advice, /permanently discards[^]*etcdctl undo[^]*all but the last \d\d revisions/)
        for (const command of commandsIn(advice)) await shell(command)
        await store.acceptsWrites()
        await ctl(`${UNDO} --rev=${revision} --apply`)
        assert.equal(await store.restoredKeys(), 10)
      },
    )

    for (const { keys, size, compactions } of [
      { keys: 20, size: 1, compactions: 1 },
      { keys: 72, size: 3, compactions: 2 },
    ])
      void test(
        `${title}: undo finds the revision and makes room for ${keys}% of the quota`,
        { ...options, ...tier('long', !isOurs || compactions > 1) },
        async (t) => {
          const { ctl, shell, ...store } = await stage(t, program, size)
          await store.fillAndDelete(keys)
          if (isOurs && size === 3)
            assert.match(await ctl('doctor', 7), /etcdctl undo.*\n.*Discard ALL history/)
          const [preview] = commandsIn((await ctl(UNDO, 128)).split(`${keys} keys deleted`)[1]!)
          const [wayOut] = commandsIn(await shell(`${preview} --apply`, 1))
          assert.equal((await shell(wayOut!)).match(/Discarding/g)?.length, compactions)
          assert.deepEqual([await store.restoredKeys(), readdirSync(store.directory)], [keys, []])
          await store.put('churn')
        },
      )

    void test(`${title}: leaked leases are named and revoked`, { ...options, ...tier('long') }, async (t) => {
      const { ctl, shell, client, acceptsWrites } = await stage(t, program, 1, isOurs ? 650_000 : 1_500_000)
      const grant = () => client.lease.grant({ TTL: 3600n })
      const used = await grant()
      await client.kv.put({ key: APP.key, lease: used.ID })
      const renewed = await client.lease.grant({ TTL: 30n })
      client.lease.keepAlive(renewed.ID)
      await assert.rejects(async () => {
        for (;;) await Promise.all(Array.from({ length: 200 }, grant))
      }, /space exceeded/)
      const advice = await ctl('doctor', 7)
      assert.match(advice, /Leases take more[^]*\d{5} leases have no keys/)
      if (isOurs) assert.match(advice, /127\.0\.0\.1 holds \d{5} leases/)

      await client.lease.keepAliveOnce(used.ID)
      await eventually(
        'idle leases',
        WAIT_MS,
        async () => (await client.lease.timeToLive(used)).TTL < 3600 - 32 || undefined,
      )
      const [preview, ...commands] = new Set(commandsIn(advice))
      assert.match(
        await shell(preview!),
        /\d{5} leases without keys would be revoked[^]*live session.*--idle=1800s/,
      )
      assert.ok((await client.lease.list()).leases.length > 10_000)
      for (const command of commands) await shell(command)
      assert.deepEqual(
        new Set((await client.lease.list()).leases.map(({ ID }) => ID)),
        new Set([used.ID, renewed.ID]),
      )
      await acceptsWrites()
    })

    void test(`${title}: leaked watchers are named`, { ...options, ...tier('long') }, async (t) => {
      const { ctl, client } = await stage(t, program, 1)
      await Promise.all(Array.from({ length: 5000 }, () => client.watch(APP).created))
      const advice = await ctl('doctor', 6)
      assert.match(advice, /leaking watchers: 5000 on m1/)
      if (isOurs) assert.match(advice, /127\.0\.0\.1 holds 5000 watchers/)
      client.close()
      await eventually('no findings', WAIT_MS, () => ctl('doctor').catch(() => undefined))
    })
  }

  void test('an undo that cannot fit, or is given a foreign file, changes nothing', async (t) => {
    const { ctl, client, cluster, directory, ...store } = await stage(t, ourServer(), 1)
    const revision = await store.fillAndDelete(60, String)
    const { server } = cluster.member('m1')
    await server.stop()
    server.flags = [`--quota-backend-bytes=${0.9 * QUOTA_BYTES}`]
    await server.start()
    writeFileSync(join(directory, 'notes'), 'mine')
    const undo = `${UNDO} --rev=${revision} --apply --make-room`
    assert.match(await ctl(`${undo} notes`, 1), /not from this undo/)
    assert.match(await ctl(`${undo} saved`, 1), /would exceed the quota/)
    assert.deepEqual(
      [readdirSync(directory), readFileSync(join(directory, 'notes'), 'utf8')],
      [['notes'], 'mine'],
    )
    assert.equal((await client.kv.range({ ...APP, revision: 2n })).count, 60)
  })

  void test('an undo discards no history for values that it does not write, or for a corrupt file', async (t) => {
    const { ctl, client, directory, ...store } = await stage(t, ourServer(), 1)
    const lease = await client.lease.grant({ TTL: 600n })
    await client.kv.put({ key: Buffer.from('leased'), value: VALUE, lease: lease.ID })
    await client.lease.revoke(lease)
    await store.fillAndDelete(10)
    const undo = (key: string, code = 0) => ctl(`undo ${key} --rev=2 --apply --make-room saved`, code)
    assert.match(await undo('mistyped'), /^0 keys restored/)
    assert.match(await undo('churn'), /^1 key restored/)
    assert.match(await undo('leased'), /1 key skipped: lease expired/)
    const path = join(directory, 'saved')
    const intact = readFileSync(path, 'utf8')
    for (const corrupt of [
      intact.split('\n')[0]!,
      intact.slice(0, 1000),
      intact.replace('"before"', '"b"'),
      intact.replace(/"value":"/, '$&typed text!'),
    ]) {
      writeFileSync(path, corrupt)
      assert.match(await undo('leased', 1), /saved: line 2 is (missing|invalid)/)
    }
    assert.equal((await client.kv.range({ ...APP, revision: 1n })).count, 0)
    assert.equal((await client.maintenance.alarms()).alarms.length, 1)
  })

  void test('an undo that fails after its compaction continues from its file', withEtcd, async (t) => {
    const { ctl, client, cluster, directory, ...store } = await stage(t, etcd!, 1)
    const undo = `${UNDO} --rev=${await store.fillAndDelete(60, String)} --apply --make-room saved`
    const { server } = cluster.member('m1')
    const restart = async (share: number): Promise<void> => {
      await server.stop()
      server.flags = [`--quota-backend-bytes=${share * QUOTA_BYTES}`, '--backend-batch-limit=1']
      await server.start()
    }
    await restart(0.625)
    assert.match(await ctl(undo, 1), /larger --quota-backend-bytes.*\nKeep saved/)
    await restart(4)
    await client.maintenance.disarmAll()
    await client.kv.put({ key: Buffer.from(`${APP.key.toString()}9`), value: Buffer.from('newer') })
    assert.match(await ctl(undo, 1), /59 keys restored[^]*1 key skipped/)
    assert.deepEqual([await store.restoredKeys(), readdirSync(directory)], [59, ['saved']])
  })
})
