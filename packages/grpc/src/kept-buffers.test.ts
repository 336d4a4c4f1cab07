// A few bytes that wait, or are cached, must not keep a slab of Node's buffer pool alive.
import assert from 'node:assert/strict'
import test, { type TestContext } from 'node:test'
import { setImmediate } from 'node:timers/promises'
import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import type { ServiceTable, StreamCall } from './call/service.ts'
import { Code } from './call/status.ts'
import { FrameType, Setting } from './http2/frames.ts'
import { RawPeer, block, data, frame, headers, requestPairs } from './testing/raw-peer.ts'
import { startServer, streaming } from './testing/test-server.ts'

const DO = '/test.Test/Do'
const ROUNDS = 64

setFlagsFromString('--expose-gc')
const collectGarbage = runInNewContext('gc') as () => void

/** Uses up the current slab, as other traffic would. @returns the slab that the next small buffers come from */
function nextSlab(): WeakRef<ArrayBufferLike> {
  const { buffer } = Buffer.allocUnsafe(1024)
  for (;;) {
    const next = Buffer.allocUnsafe(1024).buffer
    if (next !== buffer) return new WeakRef(next)
  }
}

/** Runs `step` once for each of many slabs, and fails if the server keeps them. */
async function assertKeepsNoSlabs(
  t: TestContext,
  services: ServiceTable,
  step: (peer: RawPeer) => void,
): Promise<void> {
  const server = await startServer({ services })
  t.after(() => server.stop())
  const peers: RawPeer[] = []
  while (peers.length < ROUNDS) peers.push(await RawPeer.connect(server.port, [Setting.InitialWindowSize, 0]))
  const slabs: WeakRef<ArrayBufferLike>[] = []
  for (const peer of peers) {
    slabs.push(nextSlab())
    step(peer)
    await setImmediate()
    await setImmediate()
  }
  nextSlab()
  await setImmediate()
  collectGarbage()
  const kept = slabs.filter((slab) => slab.deref() !== undefined).length
  for (const peer of peers) peer.destroy()
  assert.ok(kept < ROUNDS / 8, `${kept} of ${ROUNDS} slabs are alive`)
}

for (const { name, handle, frames } of [
  { name: 'a cached header block', handle: () => undefined, frames: () => [headers(1, DO)] },
  {
    name: 'an incomplete header block',
    handle: () => undefined,
    frames: () => [frame(FrameType.Headers, 0, 1, block(...requestPairs(DO)))],
  },
  {
    name: 'the input of a paused stream',
    handle: (call: StreamCall) => call.pause(true),
    frames: () => [headers(1, DO), data(1, Buffer.alloc(5))],
  },
  {
    name: 'a response that waits for a window, with its trailers,',
    handle: (call: StreamCall) => {
      call.write(Buffer.alloc(10))
      call.end({ code: Code.Aborted, message: 'aborted' })
    },
    frames: () => [headers(1, DO)],
  },
])
  void test(`${name} keeps no slab alive`, (t) =>
    assertKeepsNoSlabs(t, streaming(handle), (peer) => peer.send(...frames())))
