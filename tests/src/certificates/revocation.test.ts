// A certificate in a new CRL loses its open connections, on every kind of listener.
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { readFileSync, rmSync, writeFileSync } from 'node:fs'
import { describe, test } from 'node:test'
import { type TLSSocket, connect } from 'node:tls'
import { etcdserverpb } from '@etcd-ts/api'
import { Code } from '@etcd-ts/grpc'
import { GrpcClient, type Scope, ServerProcess, freeAfter, reservePort } from '@etcd-ts/testkit'
import { WebSocket } from 'ws'
import { startGrpcProxy } from '../common/proxies.ts'
import { TestCa, type Identity, pemsOf } from './test-ca.ts'

const { KVService, WatchService } = etcdserverpb

/** Opens an HTTP/1.1 connection, which has been served once and is then idle. */
async function open(scope: Scope, port: number, identity: Identity): Promise<TLSSocket> {
  const socket = connect({ host: '127.0.0.1', port, ...pemsOf(identity) }).on('error', () => undefined)
  freeAfter(scope, () => void socket.destroy())
  assert.ok(await isServed(socket))
  return socket
}

async function isServed(socket: TLSSocket): Promise<boolean> {
  if (socket.destroyed) return false
  socket.write('HEAD /nothing HTTP/1.1\r\nHost: localhost\r\n\r\n')
  const received = await new Promise((resolve) => socket.once('data', resolve).once('close', resolve))
  return String(received).startsWith('HTTP/1.1 404 ')
}

async function openWatch(scope: Scope, endpoint: string, identity: Identity) {
  const client = new GrpcClient(endpoint, identity)
  freeAfter(scope, () => client.close())
  const created = Promise.withResolvers<unknown>()
  const watch = client.open(WatchService.Watch, created.resolve)
  watch.send({ requestUnion: { case: 'createRequest', value: { key: Buffer.from('a') } } })
  await created.promise
  return watch
}

const closed = (socket: TLSSocket | WebSocket): Promise<unknown> =>
  new Promise((resolve) => socket.once('close', resolve))

void describe('a new CRL', { concurrency: 2, timeout: 120_000 }, () => {
  void test('closes the idle connections of a revoked certificate, and no others', async (t) => {
    const ca = new TestCa(t, 'ca')
    const [own, good, bad] = [ca.issue('m1'), ca.issue('good'), ca.issue('bad')]
    const [httpPort, metricsPort] = [await reservePort(t), await reservePort(t)]
    const crlFlags = [`--client-crl-file=${ca.crlFile}`, `--peer-crl-file=${ca.crlFile}`]
    const server = await ServerProcess.start(t, {
      tls: own,
      flags: [
        ...crlFlags,
        `--listen-client-http-urls=https://127.0.0.1:${httpPort}`,
        `--listen-metrics-urls=https://127.0.0.1:${metricsPort}`,
      ],
    })
    const { certFile, keyFile } = ca.issue('')
    const proxy = await startGrpcProxy(
      t,
      [server],
      [
        `--cacert=${ca.file}`,
        `--cert=${certFile}`,
        `--key=${keyFile}`,
        `--trusted-ca-file=${ca.file}`,
        `--cert-file=${own.certFile}`,
        `--key-file=${own.keyFile}`,
        `--client-crl-file=${ca.crlFile}`,
      ],
    )
    const ports = [httpPort, metricsPort, server.peerPort, Number(proxy.split(':')[1])]
    const openAll = (identity: Identity) => Promise.all(ports.map((port) => open(t, port, identity)))
    const [kept, revoked] = [await openAll(good), await openAll(bad)]
    const watches = [await openWatch(t, server.endpoint, bad), await openWatch(t, proxy, bad)]
    const webSocket = new WebSocket(`wss://127.0.0.1:${httpPort}/v3/watch`, pemsOf(bad))
    await once(webSocket, 'open')
    webSocket.send('{"create_request":{"key":"YQ=="}}')
    await once(webSocket, 'message')

    // An unusable key does not hold up the revocation.
    writeFileSync(own.keyFile, '')
    ca.revoke(bad)
    await Promise.all([...revoked, webSocket].map(closed))
    for (const watch of watches) assert.equal((await watch.ended).code, Code.Unavailable)
    await server.log.waitFor(/rejected connection.*certificate serial \w+ revoked/)
    for (const socket of kept) assert.ok(await isServed(socket))
  })

  void test('changes nothing while it is missing or half-written', async (t) => {
    const ca = new TestCa(t, 'ca')
    const [own, good, bad] = [ca.issue('m1'), ca.issue('good'), ca.issue('bad')]
    ca.revoke(bad)
    const whole = readFileSync(ca.crlFile)
    const server = await ServerProcess.start(t, { tls: own, flags: [`--client-crl-file=${ca.crlFile}`] })
    const kept = await open(t, server.clientPort, good)
    for (const length of [undefined, 0, 10, whole.length - 1]) {
      if (length === undefined) rmSync(ca.crlFile)
      else writeFileSync(ca.crlFile, whole.subarray(0, length))
      const client = new GrpcClient(server.endpoint, bad)
      freeAfter(t, () => client.close())
      await assert.rejects(client.call(KVService.Range, { key: Buffer.from('a') }), {
        code: Code.Unavailable,
      })
      await open(t, server.clientPort, good)
      assert.ok(await isServed(kept))
    }
  })
})
