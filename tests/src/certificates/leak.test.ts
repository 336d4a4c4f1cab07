// Node leaks the certificates of a connection whose whole chain is read.
import assert from 'node:assert/strict'
import { once } from 'node:events'
import type { AddressInfo } from 'node:net'
import { test } from 'node:test'
import { TLSSocket, connect, createServer } from 'node:tls'
import { TrustedCas, verifyHandshake } from '@etcd-ts/platform/tls'
import { freeAfter } from '@etcd-ts/testkit'
import { outOfOrderSetUp } from './set-ups.ts'

void test('a chain that is sent out of order is read once, however often a client connects', async (t) => {
  const { cert, key, trusted } = outOfOrderSetUp()
  const cas = TrustedCas.of(trusted)
  const server = createServer({ cert, key, ca: trusted, requestCert: true }).listen(0, '127.0.0.1')
  freeAfter(t, () => void server.close())
  await once(server, 'listening')
  const { port } = server.address() as AddressInfo
  const reads = t.mock.method(TLSSocket.prototype, 'getPeerX509Certificate').mock

  const verify = async (...revoked: bigint[]): Promise<number> => {
    const client = connect({ host: '127.0.0.1', port, cert, key, rejectUnauthorized: false })
    const [socket] = (await once(server, 'secureConnection')) as [TLSSocket]
    for (const end of [client, socket]) freeAfter(t, () => void end.on('error', () => undefined).destroy())
    return verifyHandshake(socket, {
      cas,
      role: 'client',
      revokedSerials: new Map(revoked.map((serial) => [serial, new Set([''])])),
    }).length
  }
  assert.deepEqual([await verify(), await verify()], [4, 4])
  for (const serial of [1n, 2n, 3n]) await assert.rejects(verify(serial), /revoked/)
  assert.equal(reads.callCount(), 1)
})
