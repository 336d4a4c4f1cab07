// Disks that fail or are slow. Acknowledged writes stay, and nothing is acknowledged before it is
// safe.
import assert from 'node:assert/strict'
import { mkdirSync, readdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { setTimeout as delay } from 'node:timers/promises'
import { etcdserverpb } from '@etcd-ts/api'
import {
  type Fault,
  FaultInjector,
  GrpcClient,
  ServerProcess,
  count,
  eventually,
  freeAfter,
  makeTempDir,
  show,
  tier,
} from '@etcd-ts/testkit'
import { checkMany, clientOf, putMany, skipUnlessOurs } from './written-server.ts'

const firstStartFaults = count({ ci: 5, local: 2 })

for (const { name, fault, cause } of [
  {
    name: 'a failing fdatasync of the log',
    fault: { calls: ['fdatasync', 'fsync'], error: 'EIO', path: '\\.wal', times: 1 },
    cause: /wal: cannot sync: EIO: .*, fdatasync '\/.*\.wal'/,
  },
  {
    name: 'a failing write of the log',
    fault: { calls: ['write'], error: 'EIO', path: '\\.wal', times: 1 },
    cause: /wal: cannot write: EIO: .*, write '\/.*\.wal'/,
  },
  {
    name: 'an fdatasync of the log that reports a full disk',
    fault: { calls: ['fdatasync'], error: 'ENOSPC', path: '\\.wal', times: 1 },
    cause: /wal: cannot sync: ENOSPC: .*, fdatasync '\/.*\.wal'/,
  },
] satisfies { name: string; fault: Fault; cause: RegExp }[]) {
  void test(
    `${name} ends the process, which names the cause, acknowledges nothing more, and loses nothing`,
    { skip: skipUnlessOurs },
    async (t) => {
      const faults = new FaultInjector(t)
      const server = await ServerProcess.start(t, { faults })
      const kv = await clientOf(t, server)
      await putMany(kv, 20)
      faults.inject(fault)
      const { answer } = await kv.call({ kind: 'put', key: 'not safe', value: 'v' })
      assert.equal(answer.kind, 'error', show(answer))
      const exit = await server.exit()
      assert.ok(exit.code !== null && exit.code !== 0, `ended with ${show(exit)}: ${server.log.tail()}`)
      assert.notDeepEqual(faults.journal(), [])
      const lastWords = server.log
        .tail()
        .split('\n')
        .find((line) => line.includes('"level":"fatal"'))
      assert.match(lastWords ?? 'no fatal line', cause)
      faults.clear()
      await server.start()
      await checkMany(kv, 20)
      await putMany(kv, 21)
    },
  )
}

void test(
  'a log that cannot be read keeps the member from starting, and the last line names it',
  { skip: skipUnlessOurs },
  async (t) => {
    const server = await ServerProcess.start(t)
    await server.kill()
    const wal = join(server.dataDir, 'member', 'wal')
    const segment = join(
      wal,
      readdirSync(wal).find((name) => name.endsWith('.wal'))!,
    )
    rmSync(segment)
    mkdirSync(segment)
    server.spawn()
    assert.notEqual((await server.exit()).code, 0)
    const lastWords = server.log
      .tail()
      .split('\n')
      .find((line) => line.includes('"level":"fatal"'))
    assert.ok(lastWords?.includes(`EISDIR: illegal operation on a directory, open '${segment}'`), lastWords)
  },
)

void test('a slow fdatasync delays answers and loses nothing', { skip: skipUnlessOurs }, async (t) => {
  const faults = new FaultInjector(t)
  const server = await ServerProcess.start(t, { faults })
  const kv = await clientOf(t, server)
  const resume = faults.inject({ calls: ['fdatasync'], path: '\\.wal', stalls: true })
  const first = kv.call({ kind: 'put', key: 'first', value: 'v' })
  await eventually('the sync', 60_000, () => Promise.resolve(faults.journal()[0]))
  assert.equal(await Promise.race([first, delay(100, 'no response')]), 'no response')
  resume()
  assert.equal((await first).answer.kind, 'put')
  faults.inject({ calls: ['fdatasync'], path: '\\.wal', delayMs: 50, times: 5 })
  await putMany(kv, 10)
  await server.kill()
  await server.start()
  await checkMany(kv, 10)
})

void test(
  'a first start that fails at any call to the disk can be made again',
  { skip: skipUnlessOurs, ...tier('long') },
  async (t) => {
    const calls = ['open', 'write', 'fdatasync', 'fsync', 'ftruncate', 'rename', 'mkdir'] as const
    const start = async (
      passing: number,
      error: string,
    ): Promise<{ server: ServerProcess; faults: FaultInjector }> => {
      const faults = new FaultInjector(t)
      const dataDir = makeTempDir(t, 'first-start')
      const path = dataDir.replaceAll(/[^\w/]/g, '.')
      if (passing > 0) faults.inject({ calls, path, times: passing })
      if (error !== '') faults.inject({ calls, path, error, times: 1 })
      return { server: await ServerProcess.create(t, { dataDir, faults }), faults }
    }
    const clean = await start(1000, '')
    await clean.server.start()
    const total = clean.faults.journal().length
    await clean.server.kill()
    assert.ok(total > 5 && total < 1000, `${total} calls`)

    const step = Math.max(1, Math.floor(total / firstStartFaults))
    for (let k = 0; k < total; k += step) {
      const { server, faults } = await start(k, k % 2 === 0 ? 'EIO' : 'ENOSPC')
      server.spawn()
      // Most faults end the start. With a few others, the member becomes ready.
      await server.log.waitFor(server.program.readyLine).catch(() => undefined)
      const failed = faults.journal().find((line) => !line.endsWith('passed'))
      if (server.running) await server.kill()
      else await server.exit()
      faults.clear()
      await server.start().catch((error: unknown) => {
        throw new Error(`the start after one that failed at call ${k} (${failed}): ${String(error)}`, {
          cause: error,
        })
      })
      await putMany(await clientOf(t, server), 2)
      await server.kill()
    }
  },
)

void test(
  'a defragmentation fails with any sync of its copy, and the member goes on',
  { skip: skipUnlessOurs },
  async (t) => {
    const faults = new FaultInjector(t)
    const server = await ServerProcess.start(t, { faults })
    const kv = await clientOf(t, server)
    await putMany(kv, 20)
    const grpc = new GrpcClient(server.endpoint)
    freeAfter(t, () => grpc.close())
    // The copy takes two syncs.
    for (let i = 0; i < 6; i++)
      await grpc.call(etcdserverpb.KVService.Put, { key: Buffer.from('large'), value: Buffer.alloc(2 ** 20) })
    const defragment = (): Promise<unknown> => grpc.call(etcdserverpb.MaintenanceService.Defragment, {})
    const sync: Fault = { calls: ['fdatasync'], path: 'tmp\\.new\\.db$', times: 1 }
    for (const passing of [0, 1]) {
      if (passing > 0) faults.inject({ ...sync, times: passing })
      faults.inject({ ...sync, error: 'EIO' })
      await assert.rejects(defragment(), /EIO/)
    }
    await defragment()
    await checkMany(kv, 20)
  },
)
