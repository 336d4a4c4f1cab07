import assert from 'node:assert/strict'
import { test } from 'node:test'
import { defaultClock } from '../core/clock.ts'
import { UnarySocket } from './unary-socket.ts'

for (const { name, isCancelled, expected } of [
  { name: 'only the longest request counts as too large', isCancelled: false, expected: 'fulfilled' },
  {
    name: 'no other request counts as too large if the longest was cancelled',
    isCancelled: true,
    expected: 'rejected',
  },
])
  test(name, async () => {
    const webSocket = Object.assign(new EventTarget(), { OPEN: 1, readyState: 1, send() {}, close() {} })
    const { signal } = new AbortController()
    const socket = new UnarySocket(webSocket as unknown as WebSocket, {
      clock: defaultClock,
      closing: signal,
      onRetired() {},
    })
    const cancel = new AbortController()
    const calls = [socket.call('short', signal), socket.call('much longer', cancel.signal)] as const
    if (isCancelled) {
      cancel.abort()
      await assert.rejects(calls[1], { name: 'AbortError' })
    }
    webSocket.dispatchEvent(Object.assign(new Event('close'), { code: 1009 }))
    const statuses = (await Promise.allSettled(calls)).map(({ status }) => status)
    assert.deepEqual(statuses, ['rejected', expected])
  })
