import { once } from 'node:events'
import { connect } from 'node:net'
import { test } from 'node:test'
import { connect as connectTls } from 'node:tls'
import { Target } from './target.ts'
import { ignore } from './visit.ts'

/** The response to /health is written in a later iteration of the event loop, after the session tickets. */
const REQUESTS = {
  'http/1.1': 'GET /health HTTP/1.1\r\nHost: a\r\n\r\n',
  h2: 'PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n',
}

void test('a connection that is reset before the member has finished its TLS handshake is released', async (t) => {
  const target = await Target.start(t, { hasTls: true, keys: 100 })
  await target.recordGauges()
  for (const { port, tls } of [target.addresses.client, target.addresses.peer]) {
    for (const [protocol, request] of Object.entries(REQUESTS)) {
      for (const count of [1, 1000]) {
        const tcp = connect({ host: '127.0.0.1', port, noDelay: true }).on('error', ignore)
        const socket = connectTls({ ...tls, host: '127.0.0.1', socket: tcp, ALPNProtocols: [protocol] })
        // The member has sent its part of the handshake, and the client has not replied yet.
        socket.on('error', ignore).once('keylog', () => target.server.pause())
        await once(socket, 'secureConnect')
        await new Promise((resolve) => socket.write(request.repeat(count), resolve))
        await once(tcp.resetAndDestroy(), 'close')
        target.server.resume()
      }
    }
  }
  await target.checkAndStop()
})
