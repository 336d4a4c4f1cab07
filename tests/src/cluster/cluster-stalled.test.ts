// What clients, probes and operators see of a member whose WAL hangs.
import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { test } from 'node:test'
import {
  type ClusterMember,
  FaultInjector,
  cleanEnvironment,
  eventually,
  ourCtlCommand,
} from '@etcd-ts/testkit'
import { SOON_MS, isOurs, others, startCluster } from '../common/cluster-faults.ts'

void test('a member whose WAL hangs says so, ends its watches, and returns', { skip: !isOurs }, async (t) => {
  const faults = new FaultInjector(t)
  const cluster = await startCluster(t, { env: faults.environment() })
  const [{ server }, healthy] = others(cluster.members, await cluster.leader()) as [
    ClusterMember,
    ClusterMember,
  ]
  const page = async (path: string, body?: object, { clientUrl } = server) => {
    const response = await fetch(clientUrl + path, body && { method: 'POST', body: JSON.stringify(body) })
    return `${response.status} ${await response.text()}`
  }
  const key = btoa('key')
  await page('/v3/lease/grant', { ID: 7, TTL: 600 })
  const body = JSON.stringify({ create_request: { key: btoa('other') } })
  const watch = await fetch(`${server.clientUrl}/v3/watch`, { method: 'POST', body })
  const v2Ended = assert.rejects(
    (await fetch(`${server.clientUrl}/v2/keys/key?wait=true`)).text(),
    /terminated/,
  )

  const heal = faults.inject({ calls: ['fdatasync'], path: `^${server.dataDir}/member/wal`, stalls: true })
  assert.match(await page('/v3/kv/put', { key }, healthy.server), /^200/)
  const cause = /stalled for \d+s: waiting for the disk to sync the WAL/
  assert.match(await watch.text(), cause)
  await v2Ended
  for (const text of [await page('/readyz'), await page('/health'), await page('/v3/kv/put', { key })]) {
    assert.match(text, /^503/)
    assert.match(text, cause)
  }
  assert.match(await page('/v2/keys/key?quorum=true'), /^500/)
  assert.match(await page('/livez'), /^200/)
  assert.match(await page('/v3/kv/range', { key, serializable: true }), /^200/)
  assert.match(await page('/v3/lease/keepalive', { ID: 7 }), /"TTL":"600"/)
  assert.match(await page('/v3/maintenance/status', {}), cause)
  const [command, ...args] = [
    ...ourCtlCommand(),
    `--endpoints=${server.endpoint}`,
    '--command-timeout=30s',
    'doctor',
  ]
  const report = await new Promise<string>((resolve) =>
    execFile(command, args, { env: cleanEnvironment() }, (_, stdout) => resolve(stdout)),
  )
  assert.match(report, cause)
  assert.match(report, /\d problems? found/)

  heal()
  await eventually('its return', SOON_MS, async () => (await page('/readyz')).startsWith('200') || undefined)
  assert.match(await page('/v3/kv/put', { key }), /^200/)
})
