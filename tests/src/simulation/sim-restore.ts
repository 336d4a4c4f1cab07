/** The real `restoreSnapshot` needs a real directory. These functions move data between that and a simulated host. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Backend } from '@etcd-ts/backend'
import { type DataPaths, type Member, createLog, readLog } from '@etcd-ts/data-dir'
import { makeDurableDirectory, systemDisk } from '@etcd-ts/platform'
import type { MemberPorts } from '@etcd-ts/server'
import { SnapshotStore } from '@etcd-ts/wal'

/** Stands for the restored `db`, and is moved like it. */
export const ROWS = 'rows'

export async function exported(backend: Backend): Promise<Uint8Array> {
  const chunks = []
  for await (const chunk of (await backend.exportBbolt()).chunks()) chunks.push(Buffer.from(chunk))
  return Buffer.concat(chunks)
}

export async function copyRestored(
  real: DataPaths,
  target: DataPaths,
  members: readonly Member[],
  { disk, importBackend }: Pick<MemberPorts, 'disk' | 'importBackend'>,
): Promise<void> {
  const { memberId, clusterId, snapshot } = readLog(systemDisk, real)
  const source = join(target.dataDir, 'db')
  makeDurableDirectory(disk, target.snap)
  disk.writeFile(source, readFileSync(real.db))
  await importBackend({ source, target: join(target.snap, ROWS) })
  await new SnapshotStore(disk, target.snap).save(snapshot!)
  await createLog(
    disk,
    target.wal,
    { memberId, clusterId, members, snapshot: snapshot!.metadata },
    { segmentBytes: 2000 },
  )
}
