// Real members get by without an operator's defragmentation and disarming. simulation/space.test.ts has the rarer cases.
import assert from 'node:assert/strict'
import { readdirSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { describe, test } from 'node:test'
import { etcdserverpb } from '@etcd-ts/api'
import { Etcd, prefix } from '@etcd-ts/client'
import { startCluster } from '@etcd-ts/server'
import {
  ClusterProcess,
  ServerProcess,
  eventually,
  findEtcd,
  freeAfter,
  ourServer,
  skipWithout,
  tier,
  toBytes,
} from '@etcd-ts/testkit'

const { Compact, DeleteRange, Put } = etcdserverpb.KVService
const { Alarm } = etcdserverpb.MaintenanceService

const QUOTA = 1024 * 1024
const FLAG = `--quota-backend-bytes=${QUOTA}`
const value = Buffer.alloc(20_000)
const etcd37 = findEtcd('3.7')

void describe('space', { concurrency: true }, () => {
  void test('a full cluster with authentication recovers with one delete and one compaction, and shrinks its files', async (t) => {
    const lines: string[] = []
    const log = (line: unknown): void => void lines.push(String(line))
    const logger = { debug: log, info: log, warn: log, error: log }
    const cluster = await startCluster({
      time: 'simulated',
      quotaBackendBytes: QUOTA,
      bcryptCost: 4,
      heartbeatInterval: 200,
      electionTimeout: 2000,
      logger,
    })
    freeAfter(t, () => cluster.close())
    const anybody = cluster.client()
    await anybody.users.add('root', 'secret')
    await anybody.roles.add('root')
    await anybody.users.grant('root', 'root')
    await anybody.setAuthentication(true)
    const credentials = { username: 'root', password: 'secret' }
    const etcd = new Etcd({ endpoints: cluster.endpoints, credentials })
    freeAfter(t, () => etcd.close())
    const logged = (pattern: RegExp, times: number): Promise<true> =>
      eventually(String(pattern), 120_000, async () => {
        await cluster.advance(2000)
        return lines.filter((line) => pattern.test(line)).length >= times || undefined
      })

    await assert.rejects(
      async () => {
        for (let i = 0; ; i++) {
          await etcd.put(`big/${i}`, value)
          await cluster.advance(10)
        }
      },
      { reason: 'noSpace' },
    )
    await logged(/the NOSPACE alarm stays/, 3)
    await etcd.deleteAll(prefix('big/'))
    await cluster.compact()
    await logged(/disarmed the NOSPACE alarm/, 1)
    await etcd.put('small', 'fits')

    // An injected alarm is an operator's.
    await cluster.raiseNoSpaceAlarm()
    await logged(/finished defragment/, 3)
    for (const endpoint of cluster.endpoints)
      assert.ok((await etcd.maintenance.status(endpoint)).sizeBytes < QUOTA / 4)
    await assert.rejects(etcd.put('small', 'no more'), { reason: 'noSpace' })
  })

  for (const kind of ['automatic', 'requested'])
    void test(`a member that stops abandons its ${kind} defragmentation, and keeps its data`, async (t) => {
      const messages: string[] = []
      let stopped: Promise<void> | undefined
      const log = (message: unknown): void => {
        messages.push(String(message))
        if (/starting defragment/.test(String(message)))
          stopped ??= Promise.resolve().then(() => member.kill())
      }
      const logger = { debug: log, info: log, warn: log, error: log }
      const cluster = await startCluster({
        members: 1,
        time: 'simulated',
        quotaBackendBytes: QUOTA,
        heartbeatInterval: 200,
        electionTimeout: 2000,
        logger,
      })
      freeAfter(t, () => cluster.close())
      const member = cluster.members[0]!
      const etcd = cluster.client()
      await etcd.put('big', Buffer.alloc(QUOTA / 2))
      await cluster.advance(1000)
      await etcd.put('big', 'small')
      await cluster.compact()
      if (kind === 'requested') await assert.rejects(etcd.maintenance.defragment(), { code: 14 })
      await eventually('a run', 120_000, async () => {
        await cluster.advance(2000)
        return stopped !== undefined || undefined
      })
      await stopped
      assert.doesNotMatch(messages.join('\n'), /finished defragment|failed automatic/)
      await member.start()
      assert.ok(await member.client().exists('big'))
    })

  void test(
    'a load like that of Kubernetes writes fifty times the quota into a bounded file',
    tier('long'),
    async (t) => {
      const server = await ServerProcess.start(t, { flags: [FLAG, '--unsafe-no-fsync'] })
      const etcd = new Etcd(server.endpoint)
      freeAfter(t, () => etcd.close())
      const directory = join(server.dataDir, 'member', 'snap')
      let written = 0
      let previous = 1
      for (let round = 0; written < 50 * QUOTA; round++) {
        // Objects are updated and replaced, and each compaction keeps the history since the one before.
        const objects = Array.from({ length: 30 }, (_, i) => ({
          key: `/registry/pods/${i % 2 === 0 ? 'kept' : round}/${i}`,
          bytes: 500 + ((i * 7919 + round * 31) % 12_000),
        }))
        await Promise.all(objects.map(({ key, bytes }) => etcd.put(key, value.subarray(0, bytes))))
        for (const { bytes } of objects) written += bytes
        await etcd.deleteAll(prefix(`/registry/pods/${round - 1}/`))
        await etcd.compact(previous)
        previous = (await etcd.maintenance.status()).revision
      }
      const sizes = readdirSync(directory).map((name) => statSync(join(directory, name)).size)
      assert.ok(Math.max(...sizes) < 5 * QUOTA, sizes.join())
      assert.equal(server.log.find(/alarm raised|automatic defragmentation/), undefined)
    },
  )

  void test(
    'beside etcd 3.7 the alarm stays, and the log says why',
    { skip: skipWithout(etcd37, 'etcd 3.7') },
    async (t) => {
      const programs = [ourServer(), etcd37!.server]
      const flags = (program: unknown): string[] => (program === programs[0] ? [FLAG] : [])
      const cluster = await ClusterProcess.start(t, { programs, flags })
      const [ours, theirs] = [cluster.members[0]!, cluster.members[1]!]
      await assert.rejects(async () => {
        for (;;) await ours.grpc.call(Put, { key: toBytes('key'), value })
      }, /database space exceeded/)
      const { header } = await ours.grpc.call(DeleteRange, { key: toBytes('key') })
      await ours.grpc.call(Compact, { revision: BigInt(header!.revision), physical: true })
      await ours.server.log.waitFor(/the NOSPACE alarm stays.*a member runs etcd/)
      const { alarms } = await theirs.grpc.call(Alarm, {})
      assert.deepEqual(alarms, [{ memberID: ours.id, alarm: etcdserverpb.AlarmType.NOSPACE }])
      await cluster.assertEqualHashes()
    },
  )
})
