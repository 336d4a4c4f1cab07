import { type Loss, type Patches, type Row, patchFor, readConsistentIndex } from '@etcd-ts/backend'
import { type DataPaths, memberDatabase, withDatabase } from '@etcd-ts/data-dir'
import { isDiskFull, messageOf } from '@etcd-ts/platform'
import type { RepairPorts } from './repair-ports.ts'

/** Builds a new database from the rows that the corrupt one still has. */
export class OwnRows {
  readonly #paths: DataPaths
  readonly #indexMin: number
  readonly #ports: RepairPorts
  #losses: readonly Loss[] | undefined

  /** @param indexMin the entry that the database must include */
  constructor(paths: DataPaths, indexMin: number, ports: RepairPorts) {
    this.#paths = paths
    this.#indexMin = indexMin
    this.#ports = ports
  }

  /** @returns whether the database is whole now @throws if the disk is full */
  async rebuild(signal: AbortSignal, patches: Patches = {}): Promise<boolean> {
    const [{ db }, { salvage, logger }] = [this.#paths, this.#ports]
    try {
      // The rows are too old if a received database was about to replace them.
      if (salvage === undefined || (await memberDatabase(this.#paths)) !== db) return false
      if (!(await salvage.rebuildDataFile(db, { signal, patches }))) return false
      return (await withDatabase(db, readConsistentIndex)).index >= this.#indexMin
    } catch (error) {
      signal.throwIfAborted()
      if (isDiskFull(error)) throw error
      logger.warn('failed to copy the rows of the database', { error: messageOf(error) })
      return false
    }
  }

  /** Like `rebuild`, once the other members have offered every lost row. */
  async patch(signal: AbortSignal, request: (loss: Loss) => Promise<Row[][]>): Promise<boolean> {
    const { salvage, scheduler } = this.#ports
    if (salvage === undefined) return false
    // Without its tables and digests, a file can only be replaced.
    this.#losses ??= await scheduler
      .run(salvage.findLosses(this.#paths.db), { priority: 'request', signal })
      .catch(() => [])
    if (this.#losses.length === 0) return false
    const patches: Patches = {}
    for (const loss of this.#losses) {
      const patch = patchFor(loss, await request(loss))
      if (patch === undefined) return false
      patches[loss.bucket] = patch
    }
    const isWhole = await this.rebuild(signal, patches)
    this.#losses = []
    return isWhole
  }
}
