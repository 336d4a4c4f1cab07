/**
 * The change-file rows for leases and compactions, which no watch reports and the backup therefore polls for.
 *
 *     bucket       key (8 bytes, big-endian)   value
 *     lease        id                          `leasepb.Lease`; TTL 0 if it expired or was revoked
 *     compaction   compacted revision          a revision that the cluster had before the compaction (8 bytes, big-endian)
 *
 * Older files have no compactions and no lease removals. In them, TTL 1 without `RemainingTTL` stands for an unknown TTL.
 */
import { leasepb } from '@etcd-ts/api'
import type { ChangeRow } from './change-file.ts'

export interface PolledLease {
  readonly id: bigint
  /** The granted TTL, in seconds. */
  readonly ttl: bigint
}

export interface PolledCompaction {
  readonly revision: number
  /** A lower bound on the cluster's revision at the time of the compaction. */
  readonly notBefore: number
}

/** What has changed since the last poll. */
export interface PolledState {
  readonly leases: readonly PolledLease[]
  readonly endedLeases: readonly bigint[]
  readonly compaction: PolledCompaction | undefined
}

export const LEASE_ENDED = 0n

export function rowsOfPoll({ leases, endedLeases, compaction }: PolledState): ChangeRow[] {
  const rows = [...endedLeases.map((id) => ({ id, ttl: LEASE_ENDED })), ...leases].map(rowOfLease)
  if (compaction === undefined) return rows
  const { revision, notBefore } = compaction
  return [...rows, { bucket: 'compaction', key: int64(BigInt(revision)), value: int64(BigInt(notBefore)) }]
}

export function rowOfLease({ id, ttl }: PolledLease): ChangeRow {
  return {
    bucket: 'lease',
    key: int64(id),
    value: leasepb.Lease.encode({ ID: id, TTL: ttl, RemainingTTL: ttl }),
  }
}

/** @returns undefined if the row records an unknown TTL */
export function leaseOfRow({ value }: Pick<ChangeRow, 'value'>): PolledLease | undefined {
  const { ID: id, TTL: ttl, RemainingTTL } = leasepb.Lease.decode(value)
  return ttl === 1n && RemainingTTL === 0n ? undefined : { id, ttl }
}

export function compactionOfRow({ key, value }: ChangeRow): PolledCompaction {
  const numberOf = (bytes: Uint8Array): number => Number(Buffer.from(bytes).readBigInt64BE())
  return { revision: numberOf(key), notBefore: numberOf(value) }
}

/** Encodes 8 bytes, big-endian, which is also how a member's database keys a lease. */
export function int64(value: bigint): Buffer {
  const bytes = Buffer.alloc(8)
  bytes.writeBigInt64BE(value)
  return bytes
}
