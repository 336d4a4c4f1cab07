// A connection must behave the same whether TLS is terminated in this process or in a TLS process.
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import type { Socket } from 'node:net'
import { type TestContext, after, before, describe, test } from 'node:test'
import { type ConnectionOptions, type TLSSocket, connect } from 'node:tls'
import { isTls } from '@etcd-ts/grpc'
import { ManualScope, freeAfter } from '@etcd-ts/testkit'
import { commonNameOf } from '../auth/common-name.ts'
import { parseUrl } from '../config/index.ts'
import { Listener } from '../listen/listener.ts'
import { Authority } from '../listen/testing/authority.ts'
import { configWith, sourceOf } from '../listen/testing/secure-member.ts'
import { peerListenerTls } from '../listen/tls.ts'
import { silentLogger } from '../log/index.ts'
import { TlsProcesses } from './tls-processes.ts'

/** More than the buffers of both ends and the kernel can hold. */
const MUCH = Buffer.alloc(8 * 1024 * 1024, 'much')

/** Reads until the remote side half-closes, and leaves the local side open. */
async function readAll(socket: Socket): Promise<Buffer> {
  const chunks: Buffer[] = []
  socket.on('data', (chunk: Buffer) => chunks.push(chunk))
  await once(socket.resume(), 'end')
  return Buffer.concat(chunks)
}

for (const { name, count } of [
  { name: 'this process does the TLS', count: 0 },
  { name: 'another process does the TLS', count: 1 },
]) {
  void describe(name, () => {
    const scope = new ManualScope()
    let listener: Listener
    let credentials: ConnectionOptions

    before(async () => {
      const authority = new Authority(scope, 'ca')
      const { certFile, keyFile } = authority.issue('client', ['127.0.0.1'])
      const config = configWith({ certFile, keyFile, trustedCaFile: authority.caFile })
      const processes = count === 0 ? undefined : new TlsProcesses(count, silentLogger)
      const url = parseUrl('https://127.0.0.1:0')
      listener = await Listener.open(url, peerListenerTls(config, sourceOf()), { helpers: processes })
      freeAfter(scope, async () => {
        listener.close()
        await processes?.close()
      })
      const [ca, cert, key] = [authority.caFile, certFile, keyFile].map((file) => readFileSync(file))
      credentials = { ca, cert, key }
    })
    after(() => scope.end())

    /** Opens a connection. @returns both ends */
    const open = async (context: TestContext): Promise<{ client: TLSSocket; server: Socket }> => {
      const accepted = new Promise<Socket>((resolve) => listener.serve(resolve))
      const [host, port] = listener.address.split(':')
      const options = { ...credentials, allowHalfOpen: true, ALPNProtocols: ['h2'] }
      const client = connect({ host: host!, port: Number(port), ...options })
      client.on('error', () => undefined)
      const server = await accepted
      server.on('error', () => undefined)
      freeAfter(context, () => [client, server].forEach((socket) => socket.destroy()))
      return { client, server }
    }

    void test('a server learns who the client is', async (context) => {
      const { client, server } = await open(context)
      assert.ok(isTls(server))
      assert.equal(server.alpnProtocol, 'h2')
      assert.equal(commonNameOf(server), 'client')
      assert.equal(server.remoteAddress, '127.0.0.1')
      assert.equal(server.remotePort, client.localPort)
    })

    void test('a client that has ended its side gets a long answer, and its end', async (context) => {
      const { client, server } = await open(context)
      client.end(MUCH)
      assert.ok(MUCH.equals(await readAll(server)))
      const closed = once(server, 'close')
      server.write(MUCH)
      server.destroySoon()
      assert.ok(MUCH.equals(await readAll(client)))
      await closed
    })

    void test('what a client does not read waits at the server', async (context) => {
      const { client, server } = await open(context)
      let taken = 0
      server.write(MUCH, () => (taken += MUCH.length))
      assert.equal(server.write('end'), false)
      client.write('?')
      await once(server, 'data')
      assert.equal(taken, 0)
      assert.ok(server.writableLength >= MUCH.length)
      client.resume()
      await once(server, 'drain')
      assert.equal(taken, MUCH.length)
    })

    void test('a server that does not read holds its client back', async (context) => {
      const { client, server } = await open(context)
      server.pause()
      let taken = 0
      client.write(MUCH, () => (taken += MUCH.length))
      client.end()
      server.write('!')
      await once(client, 'data')
      assert.equal(taken, 0)
      assert.equal((await readAll(server)).length, MUCH.length)
    })

    void test('a connection ends when either side gives it up', async (context) => {
      const { client, server } = await open(context)
      server.resume().once('end', () => server.end())
      client.destroy()
      await once(server, 'close')
      const another = await open(context)
      another.server.destroy()
      await once(another.client.resume(), 'end')
    })

    void test('a silent connection is told about, and only that', async (context) => {
      const { client, server } = await open(context)
      const silent = once(server, 'timeout')
      server.setTimeout(10)
      await silent
      server.setTimeout(0)
      client.write('?')
      await once(server, 'data')
    })
  })
}
