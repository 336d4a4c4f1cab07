import assert from 'node:assert/strict'
import { test } from 'node:test'
import { UNARY_SUBPROTOCOL } from '@etcd-ts/api'
import { defaultClock } from '../core/clock.ts'
import { WriteSockets } from './write-sockets.ts'

class EchoSocket extends EventTarget {
  readonly protocol = UNARY_SUBPROTOCOL

  constructor() {
    super()
    queueMicrotask(() => this.dispatchEvent(new Event('open')))
  }

  send(data: string): void {
    this.dispatchEvent(Object.assign(new Event('message'), { data }))
  }

  close(): void {}
}

test('once a socket has opened, a probe that a proxy rejects does not divert later writes to fetch', async (t) => {
  const { WebSocket } = globalThis
  Object.assign(globalThis, { WebSocket: EchoSocket })
  t.after(() => Object.assign(globalThis, { WebSocket }))
  let status = 204
  t.mock.method(globalThis, 'fetch', () => Promise.resolve(new Response(null, { status })))
  const { signal } = new AbortController()
  const sockets = new WriteSockets({ clock: defaultClock, closing: signal, onUnsupported() {} })
  assert.equal(await sockets.send('http://member.test/v3/kv/put', undefined, '{}', signal), '{}')
  status = 401
  assert.equal(await sockets.send('http://member.test/v3/kv/txn', undefined, '{}', signal), undefined)
  assert.equal(sockets.mayBeSupported, true)
})
