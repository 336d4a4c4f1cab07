// The way out of NOSPACE in docs/operations/maintenance.md works when the keys that remain are spread over the whole database.
import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { test } from 'node:test'
import { promisify } from 'node:util'
import { etcdserverpb } from '@etcd-ts/api'
import { GrpcKvClient, ServerProcess, freeAfter, ourCtlCommand, show, tier } from '@etcd-ts/testkit'

const QUOTA = 3 * 1024 * 1024
const { Alarm, Defragment, Status } = etcdserverpb.MaintenanceService

for (const { valueBytes, when } of [
  { valueBytes: 300, when: 'online' },
  { valueBytes: 500, when: 'offline' },
  { valueBytes: 1000, when: 'at start-up' },
] as const) {
  void test(
    `deleting two of three values of ${valueBytes} bytes and defragmenting ${when} makes room`,
    tier('long', when !== 'online'),
    async (t) => {
      // With this batch limit no burst passes the quota, so the sizes do not depend on the machine's speed.
      const flags = [`--quota-backend-bytes=${QUOTA}`, '--backend-batch-limit=1']
      const server = await ServerProcess.start(t, { flags })
      const kv = new GrpcKvClient(server.endpoint)
      freeAfter(t, () => kv.close())
      const value = 'v'.repeat(valueBytes)
      const perTxn = 3 * Math.min(40, Math.ceil(10_000 / valueBytes))
      let written = 0
      /** @returns how many keys fitted */
      const fill = async (): Promise<number> => {
        for (const before = written; ; written += perTxn) {
          const success = Array.from({ length: perTxn }, (_, i) => {
            return { kind: 'put', key: `${i % 3 === 0 ? 'kept' : 'gone'}/${written + i}`, value } as const
          })
          const { answer } = await kv.call({ kind: 'txn', compare: [], success, failure: [] })
          if (answer.kind !== 'error') continue
          assert.match(answer.message, /database space exceeded/)
          return written - before
        }
      }
      const fitted = await fill()

      await kv.call({ kind: 'deleteRange', key: 'gone/', rangeEnd: 'gone0' })
      // A compaction keeps the tombstones of its own revision.
      const { answer: last } = await kv.call({ kind: 'deleteRange', key: 'kept/0' })
      assert.ok(last.kind === 'deleteRange', show(last))
      await kv.call({ kind: 'compact', revision: BigInt(last.revision), physical: true })
      const { dbSizeInUse } = await kv.grpc.call(Status, {})

      if (when === 'online') await kv.grpc.call(Defragment, {})
      else {
        await server.stop()
        const [program, ...args] = [...ourCtlCommand(), 'defrag', `--data-dir=${server.dataDir}`]
        if (when === 'offline') await promisify(execFile)(program, args)
        else server.flags = [...server.flags, '--bootstrap-defrag-threshold-megabytes=1']
        await server.start()
        await kv.grpc.connected()
      }
      const { dbSize, header } = await kv.grpc.call(Status, {})
      assert.ok(dbSize < 0.45 * QUOTA, `${dbSize} bytes`)
      assert.ok(
        Math.abs(dbSize - dbSizeInUse) < 0.08 * QUOTA,
        `${dbSize} bytes, but ${dbSizeInUse} were in use`,
      )

      const disarm = { action: etcdserverpb.AlarmAction.DEACTIVATE, alarm: etcdserverpb.AlarmType.NOSPACE }
      await kv.grpc.call(Alarm, { ...disarm, memberID: header!.memberId })
      const kept = await kv.grpc.call(etcdserverpb.KVService.Range, {
        key: Buffer.from('kept/'),
        rangeEnd: Buffer.from('kept0'),
      })
      assert.equal(
        kept.kvs.filter((pair) => Buffer.from(pair.value).toString() === value).length,
        fitted / 3 - 1,
      )
      const fittedAgain = await fill()
      assert.ok(fittedAgain > fitted / 2, `${fittedAgain} keys after ${fitted}`)
    },
  )
}
