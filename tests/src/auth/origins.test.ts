// Which web pages may call a member.
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { connect } from 'node:http2'
import { text } from 'node:stream/consumers'
import { test } from 'node:test'
import { ServerProcess, freeAfter } from '@etcd-ts/testkit'
import { WebSocket } from 'ws'
import { httpSender } from './wires.ts'

type Headers = Readonly<Record<string, string>>

const PUT = '{"key":"YQ=="}'

/** The status of a handshake. */
function webSocketStatus(endpoint: string, headers: Headers): Promise<number | undefined> {
  return new Promise((resolve, reject) => {
    const webSocket = new WebSocket(`ws://${endpoint}/v3/kv/put`, {
      headers: { 'accept-language': 'en', ...headers },
    })
    webSocket.on('error', reject)
    webSocket.on('unexpected-response', (_, response) => resolve(response.destroy().statusCode))
    webSocket.on('open', () => {
      webSocket.close()
      resolve(101)
    })
  })
}

void test('with --cors and --host-whitelist, other pages cannot write in any way', async (t) => {
  const flags = ['--cors=https://app.example:443,http://app.example:8080', '--host-whitelist=127.0.0.1']
  const server = await ServerProcess.start(t, { flags })
  const send = httpSender(t, server)
  const session = connect(server.clientUrl)
  freeAfter(t, () => session.destroy())
  /** The statuses of all requests that a browser sends without a CORS preflight. */
  const statuses = async ({ host = server.endpoint, ...rest }: Headers): Promise<unknown[]> => {
    const headers = { host, ...rest }
    const form = { ...headers, 'content-type': 'application/x-www-form-urlencoded' }
    const http2 = session.request({ ':method': 'POST', ':path': '/v3/kv/put', ':authority': host, ...rest })
    const [head] = (await once(http2.end(PUT).resume(), 'response')) as [Record<string, unknown>]
    return [
      head[':status'],
      (await send('POST', '/v3/kv/put', { headers, body: PUT })).resume().statusCode,
      (await send('POST', '/v2/keys/queue', { headers: form, body: 'value=a' })).resume().statusCode,
      await webSocketStatus(server.endpoint, headers),
    ]
  }
  for (const origin of ['http://other.example', 'http://app.example', 'http://127.0.0.1', 'null'])
    assert.deepEqual(await statuses({ origin }), [403, 403, 403, 403], origin)
  const rebound = { host: 'other.example:2379', origin: 'http://other.example:2379' }
  assert.deepEqual(await statuses(rebound), [421, 421, 421, 421])
  const range = await send('POST', '/v3/kv/range', { body: PUT })
  assert.doesNotMatch(await text(range), /kvs/)
  assert.equal((await send('GET', '/v2/keys/queue')).resume().statusCode, 404)

  const allowed: Headers[] = [
    {},
    { origin: 'https://app.example' },
    { origin: 'http://app.example:8080' },
    // The web console: directly, and behind a reverse proxy.
    { origin: server.clientUrl },
    { origin: 'https://front.example', 'x-forwarded-host': 'front.example' },
    { origin: 'https://front.example', 'sec-fetch-site': 'same-origin' },
  ]
  for (const headers of allowed)
    assert.deepEqual(await statuses(headers), [200, 200, 201, 101], JSON.stringify(headers))
  const preflight = await send('OPTIONS', '/v3/kv/put', { headers: { origin: 'https://app.example' } })
  assert.equal(preflight.resume().headers['access-control-allow-origin'], 'https://app.example')
})

void test('with --cors=*, every page may call a client URL, and none a peer URL', async (t) => {
  const server = await ServerProcess.start(t, { env: { ETCD_CORS: '*' } })
  const headers = { origin: 'http://other.example' }
  assert.equal(await webSocketStatus(server.endpoint, headers), 101)
  const put = await httpSender(t, server)('POST', '/v3/kv/put', { headers, body: PUT })
  assert.equal(put.resume().statusCode, 200)
  const sendToPeer = httpSender(t, { endpoint: new URL(server.peerUrl).host })
  assert.equal((await sendToPeer('POST', '/members/promote/1', { headers })).resume().statusCode, 403)
})
