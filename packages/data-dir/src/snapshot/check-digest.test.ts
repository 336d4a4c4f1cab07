import assert from 'node:assert/strict'
import { createHash, randomBytes } from 'node:crypto'
import { Readable } from 'node:stream'
import { test } from 'node:test'
import { withCheckedDigest } from './check-digest.ts'

const database = randomBytes(512)
const digest = createHash('sha256').update(database).digest()

/** Cuts `bytes` into chunks, whose lengths cycle through `lengths`. */
function chunksOf(bytes: Buffer, lengths: readonly number[]): AsyncIterable<Uint8Array> {
  const chunks: Buffer[] = []
  for (let at = 0; at < bytes.length; at += chunks.at(-1)!.length)
    chunks.push(bytes.subarray(at, at + lengths[chunks.length % lengths.length]!))
  return Readable.from(chunks)
}

for (const lengths of [[1], [31], [32], [33], [512], [530], [1000], [100, 0, 7]]) {
  void test(`only a correct digest is passed on, in chunks of ${lengths.join(', ')} bytes`, async () => {
    const passed: Uint8Array[] = []
    const pass = async (file: Buffer): Promise<void> => {
      passed.length = 0
      for await (const chunk of withCheckedDigest(chunksOf(file, lengths))) passed.push(chunk)
    }
    const file = Buffer.concat([database, digest])
    await pass(file)
    assert.deepEqual(Buffer.concat(passed), file)

    await assert.rejects(pass(Buffer.concat([database, digest.toReversed()])), /expected sha256/)
    assert.deepEqual(Buffer.concat(passed), database)
  })
}
