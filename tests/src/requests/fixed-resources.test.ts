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

  // After a write, every hash waits for the same commit, and then all of them open their view.
  await Promise.all([put(), ...times(300, () => [put(), grpc.call(MaintenanceService.Hash, {})]).flat()])

  const cancel = new AbortController()
  setMaxListeners(0, cancel.signal)
  const defragmentations = times(50, () =>
    grpc.call(MaintenanceService.Defragment, {}, { signal: cancel.signal }),
  )
  await Promise.race(defragmentations)
  cancel.abort()
  await Promise.allSettled(defragmentations)
  await grpc.call(MaintenanceService.Defragment, {})
  assert.ok(server.log.lines.filter((line) => line.includes('starting defragment')).length < 25)

  // More than fits into the buffers of a stream, so that a snapshot stays open.
  await Promise.all(
    times(8, () => grpc.call(KVService.Put, { key: Buffer.from('a'), value: Buffer.alloc(1 << 20) })),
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
})
