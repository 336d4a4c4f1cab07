// Calls that take reader slots, threads or temporary files wait for their turn.
import assert from 'node:assert/strict'
import { setMaxListeners } from 'node:events'
import { test } from 'node:test'
import { etcdserverpb } from '@etcd-ts/api'
import { GrpcClient, ServerProcess, eventually, freeAfter } from '@etcd-ts/testkit'
import { Scrape } from '../metrics/scrape.ts'

const { KVService, MaintenanceService } = etcdserverpb

void test('a member outlives more overlapping maintenance calls than its backend has reader slots', async (t) => {
  const server = await ServerProcess.start(t)
  const grpc = new GrpcClient(server.endpoint)
  freeAfter(t, () => grpc.close())
  const put = (): Promise<unknown> => grpc.call(KVService.Put, { key: Buffer.from('a') })
  const times = <Result>(count: number, call: () => Result): Result[] => Array.from({ length: count }, call)

  const cancel = new AbortController()
  setMaxListeners(0, cancel.signal)
  const defragmentations = times(20, () =>
    grpc.call(MaintenanceService.Defragment, {}, { signal: cancel.signal }),
  )
  await Promise.race(defragmentations)
  cancel.abort()
  await Promise.allSettled(defragmentations)
  await grpc.call(MaintenanceService.Defragment, {})
  assert.ok(server.log.lines.filter((line) => line.includes('starting defragment')).length < 15)

  // More than fits into the buffers of a stream, so that a snapshot stays open.
  await Promise.all(
    times(4, () => grpc.call(KVService.Put, { key: Buffer.from('a'), value: Buffer.alloc(1 << 20) })),
  )
  const backups = times(6, () => grpc.open(MaintenanceService.Snapshot, () => undefined))
  for (const backup of backups) {
    backup.pause()
    backup.send({})
  }
  const readers = async (): Promise<number> =>
    (await Scrape.of(`${server.clientUrl}/metrics`)).sum('etcd_mvcc_db_open_read_transactions')
  await eventually('four snapshots', 20_000, async () => ((await readers()) === 4 ? true : undefined))
  await put()
  await grpc.call(MaintenanceService.Hash, {})
  assert.equal(await readers(), 4)
  for (const backup of backups.toReversed()) backup.cancel()
  await eventually('no snapshot', 20_000, async () => ((await readers()) === 0 ? true : undefined))

  // Hashes that start in different iterations do not share a read transaction.
  for (let from = 0; from < 30_000; from += 120) {
    const success = Array.from({ length: 120 }, (_, i) => {
      return { request: { case: 'requestPut', value: { key: Buffer.from(`k${from + i}`) } } } as const
    })
    await grpc.call(KVService.Txn, { success })
  }
  const leave = new AbortController()
  setMaxListeners(0, leave.signal)
  const hashes: Promise<unknown>[] = []
  for (let i = 0; i < 300; i++) {
    hashes.push(grpc.call(MaintenanceService.Hash, {}, { signal: leave.signal }).catch(() => undefined))
    await put()
  }
  leave.abort()
  await Promise.all(hashes)
  await grpc.call(MaintenanceService.Hash, {})
})
