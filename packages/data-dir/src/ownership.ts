/** The owner of what a tool adds to a data directory. */
import { join } from 'node:path'
import {
  type DiskFile,
  type OpenMode,
  SystemDisk,
  copyAccess,
  giveToOwnerOf,
  systemDisk,
} from '@etcd-ts/platform'
import type { DataPaths } from './paths.ts'

/** The owner can replace a subdirectory with a link, and must not be given whatever that leads to. */
const MEMBER_FILE = /^(db|\d+\.tmp|[\da-f]{16}-[\da-f]{16}\.(snap|wal))$/

/** Creates files with the owner and mode of a member's database, so that even an interrupted tool leaves no others. */
export class MemberDisk extends SystemDisk {
  readonly #database: string

  constructor(database: string) {
    super()
    this.#database = database
  }

  override open(path: string, mode: OpenMode, permissions?: number): DiskFile {
    const file = super.open(path, mode, permissions)
    if (mode === 'create' || mode === 'replace') copyAccess(this.#database, path, 0o600)
    return file
  }

  override async openAsync(path: string, mode: OpenMode, permissions?: number): Promise<DiskFile> {
    return this.open(path, mode, permissions)
  }

  override writeFile(path: string, bytes: Uint8Array, permissions?: number): void {
    super.writeFile(path, bytes, permissions)
    copyAccess(this.#database, path, 0o600)
  }
}

/** Gives a newly written member to the owner of its data directory, which may have been prepared for a service. */
export function giveMemberToOwner({ dataDir, member, snap, wal }: DataPaths): void {
  const files = [snap, wal].flatMap((dir) =>
    systemDisk
      .list(dir)
      .filter((name) => MEMBER_FILE.test(name))
      .map((name) => join(dir, name)),
  )
  giveToOwnerOf(dataDir || '.', [...files, snap, wal, member])
}
