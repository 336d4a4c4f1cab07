// The output of `etcdctl endpoint` in the cases where etcdctl 3.4 has bugs that later releases fixed.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { etcdserverpb } from '@etcd-ts/api'
import { GrpcClient, ServerProcess, freeAfter, ourCtlCommand } from '@etcd-ts/testkit'
import { runTool, runWell } from './run-tool.ts'

const { AlarmAction, AlarmType, MaintenanceService } = etcdserverpb

void test('the status has each field once, and an alarm makes an endpoint unhealthy', async (t) => {
  const { endpoint } = await ServerProcess.start(t)
  const ctl = [...ourCtlCommand(), `--endpoints=${endpoint}`, '--dial-timeout=60s', '--command-timeout=60s']
  const names: string[] = (await runWell(ctl, 'endpoint', 'status', '-w', 'fields')).match(/^"\w+"/gm) ?? []
  assert.ok(names.includes('"RaftTerm"'))
  assert.deepEqual(names, [...new Set(names)])

  await runWell(ctl, 'endpoint', 'health')
  const grpc = new GrpcClient(endpoint)
  freeAfter(t, () => grpc.close())
  await grpc.call(MaintenanceService.Alarm, {
    action: AlarmAction.ACTIVATE,
    memberID: 1n,
    alarm: AlarmType.NOSPACE,
  })
  const { code, stderr } = await runTool(ctl, 'endpoint', 'health')
  assert.equal(code, 1)
  assert.match(stderr, /is unhealthy: failed to commit proposal: Active Alarm\(s\): NOSPACE \n/)
})
