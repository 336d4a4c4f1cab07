import assert from 'node:assert/strict'
import { once } from 'node:events'
import type { Socket } from 'node:net'
import test from 'node:test'
import { raftpb } from '@etcd-ts/api'
import { SimClock } from '@etcd-ts/platform'
import { MessageType, emptyConfState } from '@etcd-ts/raft'
import { systemPeerHttp } from './system-peer-http.ts'
import { TestMember, listen, messageFrom, serveRaw } from './testing/test-member.ts'

const REJECTION =
  'HTTP/1.1 401 Unauthorized\r\nX-Etcd-Tls-Alert: bad certificate\r\nContent-Length: 0\r\nConnection: close\r\n\r\n'
const HEARTBEAT_MS = 100
/** Long enough for the backoff to reach one second. */
const OUTAGE_MS = 5000

/** Counts connections, with a clock that advances only while none is open. */
class Attempts {
  readonly clock = new SimClock()
  count = 0
  #closing: Promise<unknown>[] = []

  readonly dialled = (socket: Socket): void => {
    this.count++
    this.#closing.push(once(socket, 'close').catch(() => undefined))
  }

  /** Calls `step` once per heartbeat. @returns the number of connections opened during `durationMs` */
  async during(durationMs: number, step = (): void => undefined): Promise<number> {
    const before = this.count
    for (let ms = 0; ms < durationMs; ms += HEARTBEAT_MS) {
      step()
      await this.clock.advance(0)
      while (this.#closing.length > 0) await this.#closing.pop()
      await this.clock.advance(0)
      await this.clock.advance(HEARTBEAT_MS)
    }
    return this.count - before
  }

  /** Asserts that, in steady state, `step` and the member's timers open `perPause` connections every `pauseMs`. */
  async assertSettlesAt(perPause: number, pauseMs: number, step: () => void): Promise<void> {
    await this.during(5 * pauseMs, step)
    const count = await this.during(2 * pauseMs, step)
    assert.ok(Math.abs(count - 2 * perPause) <= 1, `${count} connections in two pauses`)
  }
}

function serveRejections(t: test.TestContext): Promise<string> {
  return serveRaw(t, (socket) => void socket.once('data', () => socket.end(REJECTION)).resume())
}

void test('streams and posts to a member that rejects the certificate back off', async (t) => {
  const attempts = new Attempts()
  const a = await TestMember.start(t, 1n, { clock: attempts.clock, dialled: attempts.dialled })
  a.transport.addPeer(2n, [await serveRejections(t)])
  // Two streams, a POST and a probe.
  await attempts.assertSettlesAt(4, 4000, () =>
    a.transport.send([messageFrom(1n, 2n, MessageType.MsgHeartbeat)]),
  )
  assert.ok(
    a.unreachable.length >= OUTAGE_MS / HEARTBEAT_MS,
    'Raft learns of the messages that were not tried',
  )
})

void test('streams and snapshots to a member that closes its connections back off', async (t) => {
  const attempts = new Attempts()
  const a = await TestMember.start(t, 1n, { clock: attempts.clock, dialled: attempts.dialled })
  a.transport.addPeer(2n, [await serveRaw(t, (socket) => void socket.destroy())])
  const message = raftpb.Message.create({ type: MessageType.MsgSnap, from: 1n, to: 2n })
  message.snapshot = { data: undefined, metadata: { confState: emptyConfState(), index: 0, term: 0 } }
  let sent = 0
  await attempts.assertSettlesAt(3, 1000, () => {
    if (sent > a.snapshotReports.length) return
    sent++
    a.sendSnapshot(message, {
      format: 'bbolt',
      sizeBytes: 0,
      chunks: async function* () {},
      close: () => undefined,
    })
  })
})

void test('forwarded lease renewals back off together', async (t) => {
  const attempts = new Attempts()
  const http = systemPeerHttp(undefined, attempts.clock, attempts.dialled)
  const request = { url: await serveRejections(t), timeoutMs: 1000, keepsConnection: true }
  await attempts.assertSettlesAt(1, 1000, () => {
    for (let lease = 0; lease < 5; lease++) http.request(request).catch(() => undefined)
  })
})

void test('a peer that returns after a long outage is dialed immediately', async (t) => {
  const attempts = new Attempts()
  const a = await TestMember.start(t, 1n, { clock: attempts.clock, dialled: attempts.dialled })
  const b = await TestMember.start(t, 2n)
  b.server.close()
  a.transport.addPeer(2n, [b.url])
  await attempts.during(OUTAGE_MS)
  while ((await attempts.during(HEARTBEAT_MS)) < 2);
  await attempts.during(HEARTBEAT_MS)

  // From here on, the clock of `a` is frozen in the middle of a backoff.
  await listen(b.server, Number(new URL(b.url).port))
  b.transport.addPeer(1n, [a.url])
  await a.untilLogged('established TCP streaming connection', 2)
  const before = attempts.count
  await attempts.clock.advance(0)
  assert.equal(attempts.count, before + 2)
  await b.untilLogged('established TCP streaming connection', 4)
})
