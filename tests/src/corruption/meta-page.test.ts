import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { test } from 'node:test'
import { dataPaths, findCorruption } from '@etcd-ts/data-dir'
import { ServerProcess, ourCtlCommand } from '@etcd-ts/testkit'
import { skipUnlessOurs } from '../crash/written-server.ts'
import { runWell } from '../ctl/run-tool.ts'

void test(
  'a single member repairs a zeroed sector in either meta page',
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
    for (const isNewer of [false, true]) {
      await runWell(ctl, 'put', 'key', String(isNewer))
      const stored = await runWell(ctl, 'get', 'key')
      await server.stop()
      const bytes = readFileSync(db)
      const isFirstNewer = bytes.readBigUInt64LE(152) > bytes.readBigUInt64LE(4096 + 152)
      const at = isFirstNewer === isNewer ? 0 : 4096
      writeFileSync(db, bytes.fill(0, at, at + 512))
      assert.match(findCorruption(db).join(), /meta pages/)
      await server.start()
      assert.deepEqual(await runWell(ctl, 'get', 'key'), stored)
    }
  },
)
