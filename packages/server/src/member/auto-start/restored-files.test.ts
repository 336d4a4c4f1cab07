// A process that is killed between a rename and its sync leaves a name that the next one sees, but a power loss can undo.
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { test } from 'node:test'
import { type DataPaths, dataPaths } from '@etcd-ts/data-dir'
import { makeDurableDirectory, writeDurably } from '@etcd-ts/platform'
import { SimCrashError, SimDisk } from '@etcd-ts/testkit'
import { draftRestore, installRestored } from './restored-files.ts'
import { isGivenUp, setAside } from './volume.ts'

const paths = dataPaths('/data')
const filesOf = ({ db, wal }: DataPaths): string[] => [db, join(wal, '0.wal')]

async function createMember(disk: SimDisk, target: DataPaths, content: string): Promise<void> {
  for (const directory of [target.snap, target.wal]) makeDurableDirectory(disk, directory)
  for (const file of filesOf(target)) await writeDurably(disk, file, Buffer.from(content))
}

/** Settles the data directory as `provideLog` does. @returns the contents of the database and the WAL */
async function start(disk: SimDisk): Promise<string> {
  const settle = async (): Promise<void> => {
    if (isGivenUp(paths, disk)) await setAside(paths, disk)
  }
  await installRestored(paths, disk, settle)
  await settle()
  return filesOf(paths)
    .map((file) => (disk.exists(file) ? Buffer.from(disk.readFile(file)).toString() : 'missing'))
    .join()
}

/** Restores over an old member, and kills the process as soon as it has renamed `from`. @returns the next process's disk */
async function killAfterRename(from: string): Promise<SimDisk> {
  const disk = new SimDisk()
  await createMember(disk, paths, 'old')
  disk.injectFaults(({ number, operation, path }) => {
    if (operation === 'rename' && path === from) disk.crashAtCall(number)
    return undefined
  })
  await assert.rejects(async () => {
    await draftRestore(paths, disk, (dataDir) => createMember(disk, dataPaths(dataDir), 'restored'))
    await start(disk)
  }, SimCrashError)
  return disk.kill()
}

for (const { name, from, outcomes } of [
  {
    name: 'the complete draft',
    from: '/data/member/restoring/pending/member',
    outcomes: ['old,old', 'restored,restored'],
  },
  {
    name: 'the restored database',
    from: '/data/member/restored/member/snap/db',
    outcomes: ['restored,restored'],
  },
])
  void test(`a power loss leaves a whole member, after a kill left the rename of ${name} unsynced`, async () => {
    const disk = await killAfterRename(from)
    assert.ok(
      !disk.exists(from) && disk.durableCopy().exists(from),
      'the rename must be done, but not synced',
    )

    // The power fails before any one call of the next start, or after the last.
    const copies: SimDisk[] = []
    disk.injectFaults(() => void copies.push(disk.durableCopy()))
    assert.equal(await start(disk), 'restored,restored')
    copies.push(disk.durableCopy())

    const found = await Promise.all(copies.map(start))
    const changes = found.filter((outcome, at) => outcome !== found[at - 1])
    assert.deepEqual(changes, outcomes)
  })
