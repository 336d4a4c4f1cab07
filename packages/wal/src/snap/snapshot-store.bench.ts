/**
 * Measures how much saving a large snapshot delays WAL syncs.
 * Run: node packages/wal/dist/snap/snapshot-store.bench.js [directory]
 *
 * While it saves a snapshot of `size`, it syncs a few bytes of another file every 2 ms. It prints the slowest sync
 * and the snapshot's duration, as the median and maximum over all rounds.
 */
// oxlint-disable-next-line no-restricted-imports -- only to create and remove a directory
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Scheduler, SystemDisk, systemClock } from '@etcd-ts/platform'
import { SnapshotStore } from './snapshot-store.ts'

const ROUNDS = 11
const SYNC_EVERY_MS = 2

const folder = mkdtempSync(join(process.argv[2] ?? tmpdir(), 'etcd-ts-snap-'))
const disk = new SystemDisk()
const store = new SnapshotStore(disk, folder, new Scheduler(systemClock))
const log = disk.open(join(folder, 'log'), 'create')
log.writeAt(new Uint8Array(1 << 20), 0)
await log.datasync()

for (const megabytes of [5, 50]) {
  const data = new Uint8Array(megabytes << 20).fill(7)
  const slowest: number[] = []
  const took: number[] = []
  for (let index = 1; index <= ROUNDS; index++) {
    const isSaved = new AbortController()
    const syncs = slowestSync(isSaved.signal)
    const startMs = systemClock.monotonicMs()
    await store.save({ data, metadata: { index, term: megabytes, confState: {} } })
    took.push(systemClock.monotonicMs() - startMs)
    isSaved.abort()
    slowest.push(await syncs)
    await store.purge({ keep: 1 })
  }
  console.log(`${megabytes} MB: slowest sync ${summary(slowest)}, saved after ${summary(took)}`)
}
log.close()
await disk.close()
rmSync(folder, { recursive: true })

async function slowestSync(isSaved: AbortSignal): Promise<number> {
  let slowestMs = 0
  do {
    const startMs = systemClock.monotonicMs()
    log.writeAt(new Uint8Array(100), 0)
    await log.datasync()
    slowestMs = Math.max(slowestMs, systemClock.monotonicMs() - startMs)
  } while (await systemClock.sleep(SYNC_EVERY_MS, isSaved))
  return slowestMs
}

function summary(times: number[]): string {
  times.sort((a, b) => a - b)
  return `${times[times.length >> 1]!.toFixed(0)} ms (at most ${times.at(-1)!.toFixed(0)})`
}
