// @tier long
// Leases and alarms live on the heap, so their number has a limit of its own.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { etcdserverpb } from '@etcd-ts/api'
import { GrpcKvClient, ServerProcess, freeAfter } from '@etcd-ts/testkit'

const { Alarm } = etcdserverpb.MaintenanceService
const { LeaseGrant, LeaseRevoke } = etcdserverpb.LeaseService
const { ACTIVATE, DEACTIVATE } = etcdserverpb.AlarmAction

void test('leases that would not fit into the heap are rejected', async (t) => {
  const env = { NODE_OPTIONS: '--max-old-space-size=32 --max-semi-space-size=1' }
  const server = await ServerProcess.start(t, { env })
  const kv = new GrpcKvClient(server.endpoint)
  freeAfter(t, () => kv.close())

  let granted = 0n
  const grant = (): Promise<unknown> => kv.grpc.call(LeaseGrant, { ID: ++granted, TTL: 3600n })
  const grantAll = async (): Promise<void> => {
    while (granted < 50_000n) await grant()
  }
  await Promise.all(Array.from({ length: 200 }, () => assert.rejects(grantAll(), /too many leases/)))
  // Grants that were in progress may have exceeded the limit.
  await Promise.all(Array.from({ length: 200 }, (_, i) => kv.grpc.call(LeaseRevoke, { ID: BigInt(i + 1) })))
  await grant()
})

void test('the alarm after a thousand is rejected', async (t) => {
  const server = await ServerProcess.start(t)
  const kv = new GrpcKvClient(server.endpoint)
  freeAfter(t, () => kv.close())
  const alarm = (action: etcdserverpb.AlarmAction, memberID: number): Promise<unknown> =>
    kv.grpc.call(Alarm, { action, memberID: BigInt(memberID), alarm: etcdserverpb.AlarmType.NOSPACE })
  await Promise.all(Array.from({ length: 1000 }, (_, i) => alarm(ACTIVATE, i)))
  await assert.rejects(alarm(ACTIVATE, 1000), /too many alarms/)
  await alarm(ACTIVATE, 1)
  await alarm(DEACTIVATE, 1)
  await alarm(ACTIVATE, 1000)
})
