import assert from 'node:assert/strict'
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { test } from 'node:test'
import { UNARY_SUBPROTOCOL } from '@etcd-ts/api'
import { WebSocket } from 'ws'
import { failingBarrier } from '../../common/log/testing/failing-barrier.ts'
import { GatewayWebSockets } from './websocket-exchange.ts'

void test('calls wait while responses are unread, and a malformed message closes the socket', async (t) => {
  const [calls, body] = [100, 'x'.repeat(1e6)]
  const sockets = new GatewayWebSockets({ requestBytesMax: 1000, stallTimeoutMs: 60_000 }, failingBarrier)
  let bufferedMax = 0
  const server = createServer().on('upgrade', (request, _socket, head: Buffer) =>
    sockets.accept(request, head, (exchange) => {
      exchange.end({ status: 200, body })
      bufferedMax = Math.max(bufferedMax, exchange.bufferedBytes)
    }),
  )
  await once(server.listen(0, '127.0.0.1'), 'listening')
  t.after(() => (sockets.close(), void server.close()))
  const client = new WebSocket(`ws://127.0.0.1:${(server.address() as AddressInfo).port}`, UNARY_SUBPROTOCOL)
  await once(client, 'open')
  const ids = new Set<number>()
  client.on('message', (data: Buffer) => {
    if (ids.add(parseInt(data.toString())).size === calls) client.send('{}')
  })
  for (let id = 0; id < calls; id++) client.send(`${id} {}`)
  assert.equal((await once(client, 'close'))[0], 1002)
  assert.ok(bufferedMax < 2 * body.length, String(bufferedMax))
})
