import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { test } from 'node:test'
import { dataPaths, findCorruption } from '@etcd-ts/data-dir'
import { ServerProcess, ourCtlCommand } from '@etcd-ts/testkit'
import { skipUnlessOurs } from '../crash/written-server.ts'
import { runWell } from '../ctl/run-tool.ts'

void test(
  'a single member repairs a zeroed sector in either meta page, and a flipped bit',
  { skip: skipUnlessOurs },
  async (t) => {
    // With a snapshot after each entry, the WAL cannot make up for an older commit.
    const server = await ServerProcess.start(t, { flags: ['--snapshot-count=1'] })
    const ctl = [
      ...ourCtlCommand(),
      `--endpoints=${server.endpoint}`,
      '--dial-timeout=60s',
      '--command-timeout=60s',
    ]
    const { db } = dataPaths(server.dataDir)
    for (const fault of ['older', 'newer', 'flipped']) {
      await runWell(ctl, 'put', 'key', fault)
      const stored = await runWell(ctl, 'get', 'key')
      await server.stop()
      const bytes = readFileSync(db)
      const isFirstNewer = bytes.readBigUInt64LE(152) > bytes.readBigUInt64LE(4096 + 152)
      const at = isFirstNewer === (fault === 'newer') ? 0 : 4096
      // The bit makes the older page look newer.
      if (fault === 'flipped') bytes[at + 155]! ^= 1
      else bytes.fill(0, at, at + 512)
      writeFileSync(db, bytes)
      assert.match(findCorruption(db).join(), /meta pages/)
      await server.start()
      assert.deepEqual(await runWell(ctl, 'get', 'key'), stored)
    }
  },
)
