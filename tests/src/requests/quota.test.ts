// A database at its quota rejects exactly those requests that would grow it, until the alarm is disarmed.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { etcdserverpb } from '@etcd-ts/api'
import {
  GrpcKvClient,
  HttpClient,
  type KvAnswer,
  type KvCall,
  ServerProcess,
  freeAfter,
  show,
} from '@etcd-ts/testkit'

const QUOTA = 16 * 1024 * 1024
const VALUE = 'x'.repeat(32 * 1024)
const WRITERS = 8
const noSpace: KvAnswer = { kind: 'error', code: 8, message: 'etcdserver: mvcc: database space exceeded' }

void test('a full store refuses puts but allows deletes, and works again after the alarm is disarmed', async (t) => {
  const server = await ServerProcess.start(t, {
    // With this batch limit, no burst passes the quota.
    flags: [`--quota-backend-bytes=${QUOTA}`, '--auto-disarm-nospace=false', '--backend-batch-limit=1'],
  })
  const kv = new GrpcKvClient(server.endpoint)
  const http = new HttpClient(server.clientUrl)
  freeAfter(t, () => {
    kv.close()
    http.close()
  })
  const { Alarm, Defragment, Status } = etcdserverpb.MaintenanceService
  const ask = async (call: KvCall): Promise<KvAnswer> => (await kv.call(call)).answer
  const alarms = async (): Promise<etcdserverpb.AlarmMember[]> => (await kv.grpc.call(Alarm, {})).alarms
  const dbSize = async (): Promise<number> => (await kv.grpc.call(Status, {})).dbSize
  const putOne = { kind: 'put', key: 'one more', value: 'v' } as const

  // Concurrent writers fill the store, each until its first rejection.
  const fill = async (writer: number): Promise<number> => {
    for (let i = 0; ; i++) {
      const answer = await ask({ kind: 'put', key: `fill ${writer} ${i}`, value: VALUE })
      if (answer.kind !== 'error') continue
      assert.deepEqual(answer, noSpace)
      return i
    }
  }
  const written = await Promise.all(Array.from({ length: WRITERS }, (_, i) => fill(i)))
  assert.ok(written.every((count) => count > 0))
  const size = await dbSize()
  // Writes that were already in flight may still succeed.
  assert.ok(size <= QUOTA * 1.01 + 2 * WRITERS * VALUE.length, `${size} bytes of ${QUOTA}`)

  const { memberId } = (await kv.grpc.call(Status, {})).header ?? { memberId: 0n }
  const raised = [{ memberID: memberId, alarm: 1 }]
  assert.deepEqual(await alarms(), raised)

  const refuses = async (when: string): Promise<void> => {
    const read: KvCall = { kind: 'range', key: 'fill 0 0' }
    for (const call of [
      putOne,
      { kind: 'txn', compare: [], success: [putOne], failure: [] },
      // It does not matter which branch would be taken.
      { kind: 'txn', compare: [], success: [read], failure: [putOne] },
    ] as const) {
      assert.deepEqual(await ask(call), noSpace, `${when}: ${show(call)}`)
    }
    const json = await http.post('/v3/kv/put', JSON.stringify({ key: 'b25l', value: 'dg==' }))
    assert.equal(json.status, 429)
    for (const call of [
      read,
      { ...read, serializable: true },
      { kind: 'txn', compare: [], success: [read], failure: [] },
      { kind: 'deleteRange', key: 'not there' },
    ] as const) {
      assert.notEqual((await ask(call)).kind, 'error', `${when}: ${show(call)}`)
    }
    const health = await http.get('/health')
    assert.equal(health.status, 503, `${when}: ${health.body}`)
    assert.match(health.body, /"health":"false"/)
    assert.equal((await http.get('/health?exclude=NOSPACE')).status, 200, when)
    const { errors } = await kv.grpc.call(Status, {})
    assert.ok(
      errors.some((error) => error.includes('alarm:NOSPACE')),
      show(errors),
    )
  }
  await refuses('full')

  await server.kill()
  await server.start()
  await kv.grpc.connected()
  assert.deepEqual(await alarms(), raised, 'after a restart')
  await refuses('after a restart')

  // Deletion and compaction free space inside the file; defragmentation shrinks it.
  const deleted = await ask({ kind: 'deleteRange', key: 'fill', rangeEnd: 'film' })
  assert.ok(deleted.kind === 'deleteRange')
  assert.ok(deleted.deleted >= written.reduce((sum, count) => sum + count), show(deleted))
  assert.equal(
    (await ask({ kind: 'compact', revision: BigInt(deleted.revision), physical: true })).kind,
    'compact',
  )
  await kv.grpc.call(Defragment, {})
  assert.ok((await dbSize()) < QUOTA / 4)
  assert.deepEqual(await ask(putOne), noSpace, 'still alarmed')

  const { DEACTIVATE, ACTIVATE } = etcdserverpb.AlarmAction
  const disarm = { action: DEACTIVATE, memberID: memberId, alarm: 1 } as const
  assert.deepEqual((await kv.grpc.call(Alarm, disarm)).alarms, raised)
  assert.deepEqual((await kv.grpc.call(Alarm, disarm)).alarms, [])
  assert.equal((await ask(putOne)).kind, 'put')
  assert.equal((await http.get('/health')).status, 200)

  // An alarm raised by an operator has the same effect.
  assert.deepEqual((await kv.grpc.call(Alarm, { ...disarm, action: ACTIVATE })).alarms, raised)
  assert.deepEqual(await ask(putOne), noSpace)
  await kv.grpc.call(Alarm, disarm)
  assert.equal((await ask(putOne)).kind, 'put')
})

void test('a member starts after a crash whose last write was an alarm', async (t) => {
  const server = await ServerProcess.start(t)
  const kv = new GrpcKvClient(server.endpoint)
  freeAfter(t, () => kv.close())
  const { Alarm, Status } = etcdserverpb.MaintenanceService
  const memberID = (await kv.grpc.call(Status, {})).header?.memberId ?? 0n
  const alarm = { memberID, alarm: etcdserverpb.AlarmType.NOSPACE }
  await kv.grpc.call(Alarm, { ...alarm, action: etcdserverpb.AlarmAction.ACTIVATE })
  await server.kill()
  await server.start()
  await kv.grpc.connected()
  assert.deepEqual((await kv.grpc.call(Alarm, {})).alarms, [alarm])
})
