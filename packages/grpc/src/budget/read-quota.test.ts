// The quota stops sockets through Node's internals. These tests fail if a release of Node ignores that.
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { type AddressInfo, type Socket, connect, createServer } from 'node:net'
import { type TestContext, test } from 'node:test'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { connect as connectTls, createServer as createTlsServer } from 'node:tls'
import { SimClock } from '@etcd-ts/platform'
import { readBorrowed } from '@etcd-ts/platform/sockets'
import { systemClock } from '@etcd-ts/platform/clock'
import { testCertificate, testKey } from '../testing/certificate.ts'
import { startServer, streaming } from '../testing/test-server.ts'
import { ReadQuota } from './read-quota.ts'

const BEYOND_QUOTA_BYTES = 5 * 1024 * 1024
/** Enough that the last one is resumed in the fourth iteration. */
const SOCKETS = 50

interface Link {
  /** The server's end. */
  readonly socket: Socket
  /** Sends a byte. @returns the event-loop iterations until the server has read it */
  send(): Promise<number>
}

async function openLinks(t: TestContext, count: number, { isTls = false, isBorrowed = false } = {}) {
  const server = isTls ? createTlsServer({ key: testKey, cert: testCertificate }) : createServer()
  await once(server.listen(0, '127.0.0.1'), 'listening')
  t.after(() => server.close())
  const address = { host: '127.0.0.1', port: (server.address() as AddressInfo).port }
  const links: Link[] = []
  while (links.length < count) {
    const client = isTls ? connectTls({ ...address, ca: testCertificate }) : connect(address)
    const [socket] = (await once(server, isTls ? 'secureConnection' : 'connection')) as [Socket]
    t.after(() => [socket, client].forEach((end) => end.on('error', () => undefined).destroy()))
    client.setNoDelay()
    let isRead = false
    const onBytes = (): void => void (isRead = true)
    if (isBorrowed) readBorrowed(socket, onBytes)
    else socket.on('data', onBytes)
    const hasArrived = (): boolean => isRead
    const send = async (): Promise<number> => {
      isRead = false
      client.write('a')
      let iterations = 0
      for (; !hasArrived(); iterations++) await nextTurn()
      return iterations
    }
    // `readBorrowed` switches to its buffer after the first read.
    await send()
    links.push({ socket, send })
  }
  return links
}

for (const [kind, options] of Object.entries({
  TCP: {},
  'TCP with borrowed reads': { isBorrowed: true },
  TLS: { isTls: true },
  'TLS with borrowed reads': { isTls: true, isBorrowed: true },
})) {
  void test(`${kind}: sockets beyond the quota wait for their turn, and all get one`, async (t) => {
    const links = await openLinks(t, SOCKETS, options)
    const quota = new ReadQuota(systemClock)
    for (const { socket } of links) quota.spend(socket, BEYOND_QUOTA_BYTES)
    const iterations = await Promise.all(links.map((link) => link.send()))
    assert.ok(iterations.at(-1)! >= 4, `read after ${iterations.at(-1)} iterations`)
  })
}

void test('an upload in small TLS records counts too', async (t) => {
  const links = await openLinks(t, SOCKETS)
  const quota = new ReadQuota(systemClock)
  for (const { socket } of links)
    for (let bytes = 0; bytes < BEYOND_QUOTA_BYTES; bytes += 8000) quota.spend(socket, 8000)
  const iterations = await links.at(-1)!.send()
  assert.ok(iterations >= 4, `read after ${iterations} iterations`)
})

void test('a socket that is stopped many times takes one place in the queue', async (t) => {
  const [busy, other] = (await openLinks(t, 2)) as [Link, Link]
  const quota = new ReadQuota(systemClock)
  for (let i = 0; i < 100_000; i++) quota.spend(busy.socket, BEYOND_QUOTA_BYTES)
  quota.spend(other.socket, BEYOND_QUOTA_BYTES)
  const [otherIterations, busyIterations] = await Promise.all([other.send(), busy.send()])
  assert.ok(otherIterations < busyIterations + 1000, `read after ${otherIterations} iterations`)
})

void test('its turn does not resume a socket that the protocol has paused', async (t) => {
  const [paused, other] = (await openLinks(t, 2, { isBorrowed: true })) as [Link, Link]
  const quota = new ReadQuota(systemClock)
  for (const { socket } of [paused, other]) quota.spend(socket, BEYOND_QUOTA_BYTES)
  const { bytesRead } = paused.socket.pause()
  const sent = paused.send()
  for (const _ of [1, 2]) await other.send()
  assert.equal(paused.socket.bytesRead, bytesRead)
  paused.socket.resume()
  await sent
})

void test('while memory is short, a socket beyond the quota waits for time to pass', async (t) => {
  const [upload, other, ...earlier] = (await openLinks(t, SOCKETS)) as [Link, Link, ...Link[]]
  const clock = new SimClock()
  const quota = new ReadQuota(clock)
  quota.isThrottled = true
  for (const { socket } of [...earlier, upload]) quota.spend(socket, BEYOND_QUOTA_BYTES)
  const { bytesRead } = upload.socket
  const sent = upload.send()
  await clock.advance(50)
  for (const _ of [1, 2]) await other.send()
  assert.equal(upload.socket.bytesRead, bytesRead)
  await clock.advance(50)
  await sent
})

void test('a client with a quota spreads a burst of messages over many iterations', async (t) => {
  const services = streaming((call) => {
    for (let i = 0; i < 3000; i++) call.write(Buffer.alloc(1024))
    call.end()
  })
  const server = await startServer({ services })
  t.after(() => server.stop())
  const stream = server.client({ readQuota: new ReadQuota(systemClock, 32 * 1024) }).stream('/test.Test/Do')
  let received = 0
  stream.onMessage = () => received++
  while (received < 3000) {
    const before = received
    await nextTurn()
    // The read that exceeds the quota has up to 64 KiB.
    assert.ok(received - before <= 128, `${received - before} messages in one iteration`)
  }
})
