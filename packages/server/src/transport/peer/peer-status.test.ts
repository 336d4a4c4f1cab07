import assert from 'node:assert/strict'
import type { Socket } from 'node:net'
import test from 'node:test'
import { MessageType } from '@etcd-ts/raft'
import { TestMember, messageFrom, serveRaw } from './testing/test-member.ts'

const ESTABLISHED = 'established TCP streaming connection'

void test('a POST that fails after the streams have reconnected leaves the peer active', async (context) => {
  const a = await TestMember.start(context, 1n)
  const b = await TestMember.start(context, 2n)
  let post: Socket | undefined
  const silent = await serveRaw(context, (socket) => {
    socket.once('data', (data) => {
      if (data.includes('POST')) post = socket
      else socket.destroy()
      a.changed.notify()
    })
  })
  a.transport.addPeer(2n, [silent])
  a.transport.send([messageFrom(1n, 2n, MessageType.MsgPreVote)])
  await a.changed.until(() => post !== undefined)
  a.transport.updatePeer(2n, [b.url])
  b.transport.addPeer(1n, [a.url])
  await a.untilLogged(ESTABLISHED, 4)
  const sinceMs = a.transport.activeSinceMs(2n)
  assert.notEqual(sinceMs, undefined)
  post?.destroy()
  await a.changed.until(() => a.unreachable.length > 0)
  assert.equal(a.transport.activeSinceMs(2n), sinceMs)
})

void test('a peer that cannot be dialled is active while it has a stream and is heard', async (context) => {
  const a = await TestMember.start(context, 1n)
  const b = await TestMember.start(context, 2n)
  let dials = 0
  const broken = await serveRaw(context, (socket) => {
    socket.destroy()
    dials++
    a.changed.notify()
  })
  a.transport.addPeer(2n, [broken])
  b.transport.addPeer(1n, [a.url])
  await a.untilLogged(ESTABLISHED, 2)
  dials = 0
  await a.changed.until(() => dials >= 4)
  assert.notEqual(a.transport.activeSinceMs(2n), undefined)

  // An open stream to a silent peer is what a partition looks like.
  await a.untilLogged('peer became inactive')
  assert.notEqual(b.transport.activeSinceMs(1n), undefined)
  b.transport.send([messageFrom(2n, 1n, MessageType.MsgHeartbeat)])
  await a.changed.until(() => a.received.length > 0)
  assert.notEqual(a.transport.activeSinceMs(2n), undefined)

  await b.stop()
  await a.untilLogged('lost TCP streaming connection', 2)
  assert.equal(a.transport.activeSinceMs(2n), undefined)
})
