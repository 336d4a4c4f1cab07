import { isOpenEnd, leasepb } from '@etcd-ts/api'
import type { RowReader } from '@etcd-ts/backend'
import { ROWS_PER_STEP, type Task } from '@etcd-ts/platform'
import { Lease } from './lease.ts'

/** Maps each lease id (8 bytes, big-endian) to an encoded `leasepb.Lease`. */
export const LEASE_BUCKET = 'lease'
const NO_BYTES = new Uint8Array(0)

export interface ReadingOptions {
  /** Shorter TTLs are raised to this. */
  readonly minTtlSeconds: number
  /** Whether checkpoints survive a restart, in the state that `rows` hold. Must be the same on all members, or their backends diverge. */
  readonly persistsCheckpoints: (rows: RowReader) => boolean
  /** Interval at which the primary checkpoints each lease whose TTL is longer. 0 disables checkpoints. */
  readonly checkpointIntervalMs?: number
  /** Leases or keys processed between two yields. */
  readonly rowsPerStep?: number
}

export class LeaseTable {
  readonly leases = new Map<bigint, Lease>();

  /** Loads the leases from a backend. Keys are not stored with them; the MVCC store attaches those. */
  static *read(rows: RowReader, options: ReadingOptions): Task<LeaseTable> {
    const { rowsPerStep = ROWS_PER_STEP } = options
    const hasCheckpoints = options.persistsCheckpoints(rows)
    const table = new LeaseTable()
    for (let from: Uint8Array | undefined = NO_BYTES; from !== undefined;) {
      const start: Uint8Array = from
      let seen = 0
      from = undefined
      rows.scan(LEASE_BUCKET, start, undefined, (key, value) => {
        if (seen++ === rowsPerStep) {
          from = new Uint8Array(key)
          return false
        }
        table.#add(value, options, hasCheckpoints)
        return true
      })
      if (from !== undefined) yield
    }
    return table
  }

  #add(row: Uint8Array, options: ReadingOptions, hasCheckpoints: boolean): void {
    const { minTtlSeconds, checkpointIntervalMs = 0 } = options
    const { ID, TTL, RemainingTTL } = leasepb.Lease.decode(row)
    const lease = new Lease(ID, Math.max(Number(TTL), minTtlSeconds))
    lease.mayHaveCheckpoint = checkpointIntervalMs > 0 && lease.ttl * 1000 > checkpointIntervalMs
    lease.hasStoredCheckpoint = RemainingTTL > 0
    // A row that etcd or etcd-ts 0.1.0 wrote without persisting checkpoints may still hold a cleared one.
    if (hasCheckpoints) lease.remainingTtl = Number(RemainingTTL)
    this.leases.set(ID, lease)
  }

  has(leaseId: bigint): boolean {
    return this.leases.has(leaseId)
  }

  attach(leaseId: bigint, key: Uint8Array): void {
    this.leases.get(leaseId)?.attach(latin1(key))
  }

  detach(leaseId: bigint, key: Uint8Array): void {
    this.leases.get(leaseId)?.detach(latin1(key))
  }

  /** @param to a single zero byte means unbounded */
  detachRange(leaseId: bigint, from: Uint8Array, to: Uint8Array): void {
    this.leases.get(leaseId)?.detachRange(latin1(from), isOpenEnd(to) ? undefined : latin1(to))
  }
}

function latin1(key: Uint8Array): string {
  return Buffer.from(key.buffer, key.byteOffset, key.byteLength).toString('latin1')
}
