import assert from 'node:assert/strict'
import { once } from 'node:events'
import { constants, createServer } from 'node:http2'
import type { AddressInfo } from 'node:net'
import { test } from 'node:test'
import { Code, GrpcError } from '@etcd-ts/grpc/call'
import { clientError } from '../core/errors.ts'
import { errorOf } from './errors.ts'
import { Etcd } from './etcd.ts'

void test('a write has an unknown outcome after any status that has no row', () => {
  for (const code of Object.values(Code)) {
    const error = clientError(new GrpcError(code, 'from a later release'))
    assert.equal(errorOf(error, true, undefined).outcome, 'unknown')
    assert.equal(errorOf(error, false, undefined).outcome, 'failed')
  }
})

for (const code of ['FLOW_CONTROL_ERROR', 'ENHANCE_YOUR_CALM', 'INADEQUATE_SECURITY'] as const) {
  void test(`a write has an unknown outcome after a stream reset with ${code}`, async (t) => {
    const server = createServer().on('stream', (stream) =>
      stream.on('error', () => undefined).close(constants[`NGHTTP2_${code}`]),
    )
    await once(server.listen(0, '127.0.0.1'), 'listening')
    const etcd = new Etcd(`127.0.0.1:${(server.address() as AddressInfo).port}`)
    t.after(() => etcd.close().then(() => void server.close()))
    await assert.rejects(etcd.put('a', ''), { outcome: 'unknown', message: new RegExp(code) })
  })
}
