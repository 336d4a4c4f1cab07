// A server reads all its sockets into one buffer, and assembles messages in pooled ones.
import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import net from 'node:net'
import test from 'node:test'
import { setImmediate as nextIteration } from 'node:timers/promises'
import tls from 'node:tls'
import { readBorrowed, underlyingSocket } from '@etcd-ts/platform/sockets'
import { testCertificate, testKey } from './testing/certificate.ts'
import { listen } from './testing/raw-peer.ts'
import { startServer } from './testing/test-server.ts'

for (const isSecure of [false, true]) {
  void test(`${isSecure ? 'TLS' : 'plain'} sockets that pause often share a buffer and lose nothing`, async (t) => {
    const server = isSecure ? tls.createServer({ cert: testCertificate, key: testKey }) : net.createServer()
    t.after(() => server.close())
    const port = await listen(server)
    const pairs: { sent: Buffer; client: net.Socket; socket: net.Socket }[] = []
    for (let i = 0; i < 3; i++) {
      const target = { port, host: '127.0.0.1' }
      const client = isSecure ? tls.connect({ ...target, rejectUnauthorized: false }) : net.connect(target)
      const [socket] = (await once(server, isSecure ? 'secureConnection' : 'connection')) as [net.Socket]
      pairs.push({ sent: randomBytes(1 << 20), client, socket })
    }
    const lastBuffers = await Promise.all(
      pairs.map(async ({ sent, client, socket }) => {
        const copies: Buffer[] = []
        let last: ArrayBufferLike | undefined
        socket.unshift(sent.subarray(0, 10))
        client.end(sent.subarray(10))
        readBorrowed(socket, (bytes) => {
          last = bytes.buffer
          if (copies.push(Buffer.from(bytes)) % 3 !== 0) return
          socket.pause()
          void nextIteration().then(() => socket.resume())
        })
        await once(socket, 'end')
        assert.ok(Buffer.concat(copies).equals(sent))
        return last
      }),
    )
    assert.equal(new Set(lastBuffers).size, 1, 'this release of Node no longer reads into the shared buffer')
  })
}

void test('the connection below a TLS socket is known', async (t) => {
  const server = tls.createServer({ cert: testCertificate, key: testKey })
  t.after(() => server.close())
  const accepted = [once(server, 'connection'), once(server, 'secureConnection')]
  const client = tls.connect({ port: await listen(server), host: '127.0.0.1', rejectUnauthorized: false })
  t.after(() => client.destroy())
  const [tcp, secure] = (await Promise.all(accepted)).map(([socket]) => socket as net.Socket)
  assert.equal(underlyingSocket(secure!), tcp)
  assert.equal(underlyingSocket(tcp!), tcp)
})

void test('concurrent messages of all sizes arrive intact, and a client may keep the responses', async (t) => {
  const server = await startServer()
  t.after(() => server.stop())
  const clients = [server.client(), server.client(), server.client()]
  const sizes = [1, 2000, 16_379, 16_380, 32_768, 32_769, 102_400, 131_072, 300_000]
  const pairs: [Buffer, Uint8Array][] = []
  await Promise.all(
    Array.from({ length: 12 }, async (_, caller) => {
      for (let i = 0; i < sizes.length; i++) {
        const request = randomBytes(sizes[(caller + i) % sizes.length]!)
        pairs.push([request, await clients[caller % clients.length]!.unary('/test.Test/Echo', request)])
      }
    }),
  )
  for (const [request, response] of pairs) assert.ok(request.equals(response), `${request.length} bytes`)
})
