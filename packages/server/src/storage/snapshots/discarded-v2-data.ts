import { join } from 'node:path'
import { writeFileFrom } from '@etcd-ts/data-dir'
import type { Disk, Scheduler } from '@etcd-ts/platform'
import { type V2Image, encodeSnapshot } from '@etcd-ts/v2store'
import type { Logger } from '../../common/log/index.ts'

export interface DiscardedV2DataParts {
  readonly memberDirectory: string
  readonly disk: Disk
  readonly scheduler: Scheduler
  readonly logger: Logger
}

/**
 * Saves, for the operator, a v2 store that a snapshot has emptied. The snapshots of etcd 3.6 and later never have v2
 * data. The member cannot keep its own instead, because the entries that it has missed may have changed or deleted it.
 */
export async function saveDiscardedV2Data(parts: DiscardedV2DataParts, image: V2Image): Promise<void> {
  const { memberDirectory, disk, scheduler, logger } = parts
  const path = join(memberDirectory, 'discarded-v2-store.json')
  async function* json(): AsyncGenerator<Uint8Array> {
    yield await scheduler.run(encodeSnapshot(image), { priority: 'raft' })
  }
  await writeFileFrom(disk, path, json())
  logger.warn("the leader's snapshot has no v2 data; saved a copy of this member's", { path })
}
