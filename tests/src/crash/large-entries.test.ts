// A start reads the log from the last snapshot on. Few entries may fill much of it.
import assert from 'node:assert/strict'
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { ServerProcess, show } from '@etcd-ts/testkit'
import { clientOf, skipUnlessOurs } from './written-server.ts'

const VALUE = 'x'.repeat(1_400_000)
/** They fill the first segment of the log, which has 64 MB. */
const PUTS = 48

void test(
  'a start does not need a segment of the log that large entries have filled',
  { skip: skipUnlessOurs },
  async (t) => {
    const server = await ServerProcess.start(t)
    const kv = await clientOf(t, server)
    for (let i = 0; i < PUTS; i++) await kv.call({ kind: 'put', key: `large ${i}`, value: VALUE })
    await server.log.waitFor(/saved snapshot/)
    await server.kill()
    rmSync(join(server.dataDir, 'member', 'wal', '0000000000000000-0000000000000000.wal'))
    await server.start()
    await kv.grpc.connected()
    const { answer } = await kv.call({ kind: 'range', key: 'large ', rangeEnd: 'large!', countOnly: true })
    assert.ok(answer.kind === 'range' && answer.count === PUTS, show(answer))
  },
)
