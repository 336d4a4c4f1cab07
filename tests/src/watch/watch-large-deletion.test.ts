// A large deletion, a put and a compaction in quick succession. Synced watchers get all their events, as in etcd. In
// etcd, the compaction may remove previous values that have not been sent yet.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { GrpcKvClient, type KvCall, ServerProcess, freeAfter, show, watchCreate } from '@etcd-ts/testkit'
import { RawWatchStream } from './raw-watch-stream.ts'

const TXN_PUTS = 1000
const KEYS = 20 * TXN_PUTS

void test(`a compaction right after the deletion of ${KEYS} keys ends no watcher`, async (t) => {
  const server = await ServerProcess.start(t, { flags: [`--max-txn-ops=${TXN_PUTS}`] })
  const kv = new GrpcKvClient(server.endpoint)
  freeAfter(t, () => kv.close())
  const call = async (made: KvCall): Promise<number> => {
    const { answer } = await kv.call(made)
    assert.ok(answer.kind !== 'error', show(answer))
    return answer.revision
  }
  for (let first = 0; first < KEYS; first += TXN_PUTS) {
    const success = Array.from(
      { length: TXN_PUTS },
      (_, i) => ({ kind: 'put', key: `k/${first + i}`, value: 'v' }) as const,
    )
    await call({ kind: 'txn', compare: [], success, failure: [] })
  }
  const streams = [{ key: 'other' }, { key: 'k/7' }, { key: 'k/', rangeEnd: 'k0' }].map((range) => {
    const stream = new RawWatchStream(t, server.endpoint)
    stream.send(watchCreate({ ...range, prevKv: true }))
    return stream
  })
  for (const stream of streams) await stream.until('created', () => stream.answers.length > 0)

  const deleted = await call({ kind: 'deleteRange', key: 'k/', rangeEnd: 'k0' })
  const put = await call({ kind: 'put', key: 'other', value: 'v' })
  for (const stream of streams) stream.send({ requestUnion: { case: 'progressRequest', value: {} } })
  await call({ kind: 'compact', revision: BigInt(put), physical: true })

  for (const stream of streams)
    await stream.until('progress', () => stream.answers.length > 2 || stream.answers.at(-1)!.canceled)
  assert.deepEqual(
    streams.map(({ answers }) =>
      answers.slice(1).map(({ watchId, canceled, revision, events }) => {
        const previous = events.filter(({ prevKv }) => prevKv?.value === 'v').length
        return { watchId, canceled, revision, events: events.length, previous }
      }),
    ),
    [
      { revision: put, events: 1, previous: 0 },
      { revision: deleted, events: 1, previous: 1 },
      { revision: deleted, events: KEYS, previous: KEYS },
    ].map((events) => [
      { watchId: 0n, canceled: false, ...events },
      { watchId: -1n, canceled: false, revision: put, events: 0, previous: 0 },
    ]),
  )
})
