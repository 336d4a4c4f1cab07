import assert from 'node:assert/strict'
import { statfsSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Client } from '@etcd-ts/client'
import { type Scope, type ServerProcess, eventually, freeAfter } from '@etcd-ts/testkit'
import { PATIENT, WAIT_MS, Operator } from '../ctl/operator.ts'
import { runWell } from '../ctl/run-tool.ts'
import { Scrape } from '../metrics/scrape.ts'

/** The types of ext4 and XFS. Others, such as tmpfs and ZFS, may keep a file in memory. */
const EVICTING_FILE_SYSTEMS = [0xef53, 0x58465342]
const VALUE_BYTES = 16_384

export const skipWithoutEviction =
  !EVICTING_FILE_SYSTEMS.includes(statfsSync(tmpdir()).type) && 'needs ext4 or XFS'

/** Lists values that are not in the page cache at an empty member, until it has noticed that they are cold. */
export async function readColdValues(scope: Scope, server: ServerProcess): Promise<void> {
  const client = Client.create({ endpoints: [server.endpoint] })
  freeAfter(scope, () => client.close())
  const operator = new Operator([`--endpoints=${server.endpoint}`])
  const waitedSeconds = async (): Promise<number> =>
    (await Scrape.of(`${server.clientUrl}/metrics`)).sum('etcd_ts_disk_cold_read_seconds_total')
  const keys = Array.from({ length: 200 }, (_, index) => Buffer.from(`k${index}`))
  // The member keeps only the newest value of a key in its own memory.
  await Promise.all(keys.map((key) => client.kv.put({ key, value: Buffer.alloc(VALUE_BYTES) })))
  await Promise.all(keys.map((key) => client.kv.put({ key })))
  const before = await waitedSeconds()

  const database = join(server.dataDir, 'member/snap/db')
  await eventually('a wait for the disk', WAIT_MS, async () => {
    // The kernel evicts only pages that are clean and not mapped. The member has not touched those of a new file.
    assert.equal((await operator.run('defrag', ...PATIENT)).code, 0)
    await runWell([
      'dd',
      'if=/dev/null',
      `of=${database}`,
      'oflag=nocache',
      'conv=nocreat,notrunc,fdatasync',
      'count=0',
      'status=none',
    ])
    const { kvs } = await client.kv.range({
      key: Buffer.from('k'),
      rangeEnd: Buffer.from('l'),
      revision: BigInt(keys.length + 1),
    })
    assert.deepEqual(
      kvs.map(({ value }) => value.length),
      keys.map(() => VALUE_BYTES),
    )
    return (await waitedSeconds()) > before || undefined
  })
}
