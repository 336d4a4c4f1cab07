import assert from 'node:assert/strict'
import { once } from 'node:events'
import net from 'node:net'
import test from 'node:test'
import { SeededRandom, seeds, underSeed } from '@etcd-ts/testkit'
import { Flag, FrameType, PREFACE, Setting } from './http2/frames.ts'
import { HpackDecoder, HpackError } from './http2/hpack/decoder.ts'
import { block, data, frame, headers, message, requestPairs, settings, uint32 } from './testing/raw-peer.ts'
import { startServer } from './testing/test-server.ts'

void test('a random header block gives fields or an HpackError, and nothing else, for each seed', async () => {
  const decodeSome = (random: SeededRandom): void => {
    const decoder = new HpackDecoder(16_384)
    for (let i = 0; i < 3; i++) {
      const bytes = random.bytes(random.below(60))
      try {
        decoder.decode(Buffer.from(bytes), 0, bytes.length)
        assert.ok(decoder.table.size <= 4096)
      } catch (error) {
        if (!(error instanceof HpackError)) throw error
      }
    }
  }
  for (const seed of seeds({ ci: 8_000, local: 5_000 })) {
    await underSeed(seed, () => decodeSome(new SeededRandom(seed)))
  }
})

/** A valid exchange, mutated: some bytes are changed, and some frames are dropped, duplicated or inserted. */
function conversation(random: SeededRandom): Buffer[] {
  const pairs = block(...requestPairs('/test.Test/EchoStream'))
  const frames: Buffer[] = [frame(FrameType.Settings, 0, 0)]
  for (let i = 0; i < 20; i++) {
    const id = 1 + 2 * random.below(6)
    const choice = [
      () => headers(id, '/test.Test/Echo', random.below(4) === 0),
      () => headers(id, '/test.Test/EchoStream'),
      () => data(id, message(Buffer.alloc(random.below(2000))), random.below(2) === 0),
      () => data(id, message(Buffer.alloc(random.below(2000))).subarray(0, random.below(1000))),
      () => frame(FrameType.Headers, random.below(2) * Flag.EndHeaders, id, pairs),
      () =>
        frame(
          FrameType.Continuation,
          random.below(2) * Flag.EndHeaders,
          id,
          Buffer.alloc(random.below(9), 0x82),
        ),
      () => frame(FrameType.RstStream, 0, id, uint32(random.below(20))),
      () =>
        frame(
          FrameType.WindowUpdate,
          0,
          random.below(2) * id,
          uint32(random.below(3) === 0 ? random.below(2 ** 31) : random.below(5)),
        ),
      () => frame(FrameType.Settings, random.below(2), 0, settings([random.below(8), random.below(2 ** 31)])),
      () => frame(FrameType.Settings, 0, 0, settings([Setting.InitialWindowSize, random.below(100_000)])),
      () => frame(FrameType.Ping, random.below(2), 0, Buffer.alloc(8)),
      () => frame(FrameType.GoAway, 0, 0, uint32(random.below(9), random.below(14))),
      () =>
        frame(
          random.below(12),
          random.below(256),
          random.below(12),
          Buffer.from(Array.from({ length: random.below(40) }, () => random.below(256))),
        ),
    ]
    const made = choice[random.below(choice.length)]!()
    if (random.below(8) === 0) made[random.below(made.length)] = random.below(256)
    frames.push(made)
  }
  return frames
}

void test('no conversation breaks the server, for each seed', async () => {
  const server = await startServer({ limits: { goAwayLingerMs: 20, sweepIntervalMs: 10 } })
  const client = server.client()
  const converse = async (random: SeededRandom): Promise<void> => {
    const bytes = Buffer.concat([PREFACE, ...conversation(random)])
    const socket = net.connect(server.port, '127.0.0.1')
    socket.on('error', () => undefined)
    socket.resume()
    for (let at = 0; at < bytes.length;) {
      const step = 1 + random.below(3000)
      socket.write(bytes.subarray(at, at + step))
      at += step
    }
    socket.end()
    await once(socket, 'close')
  }
  for (const seed of seeds({ ci: 250, local: 150 })) {
    await underSeed(seed, async () => {
      await converse(new SeededRandom(seed))
      if (seed % 50 === 0) assert.equal((await client.unary('/test.Test/Echo', Buffer.of(1))).length, 1)
    })
  }
  while (server.server.stats.openConnections > 1) await new Promise((resolve) => setImmediate(resolve))
  assert.equal(server.server.stats.openStreams, 0)
  await server.stop()
})
