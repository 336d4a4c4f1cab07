import assert from 'node:assert/strict'
import { once } from 'node:events'
import { type AddressInfo, createServer } from 'node:net'
import { test } from 'node:test'
import { EndpointMonitor } from './endpoint-monitor.ts'

void test('a failed probe is no cause while a running command is connected', async (t) => {
  const server = createServer((socket) => socket.destroy())
  await once(server.listen(0, '127.0.0.1'), 'listening')
  t.after(() => void server.close())
  const endpoint = `127.0.0.1:${(server.address() as AddressInfo).port}`
  const monitor = new EndpointMonitor(undefined)
  monitor.onConnection({ endpoint, state: 'connected' })
  assert.deepEqual(await monitor.diagnoseWait(), [])
  monitor.onConnection({ endpoint, state: 'failed' })
  assert.notEqual((await monitor.diagnoseWait())[0]?.problem, undefined)
})
