/** Corrupts one known value in the database of a real member. */
import assert from 'node:assert/strict'
import { closeSync, openSync, readFileSync, writeSync } from 'node:fs'
import { join } from 'node:path'
import { etcdserverpb } from '@etcd-ts/api'
import { type ClusterMember, type ClusterProcess, eventually } from '@etcd-ts/testkit'
import { SOON_MS } from '../common/cluster-faults.ts'
import { metricOf } from './campaign.ts'

const { KVService, MaintenanceService } = etcdserverpb
export const key = Buffer.from('precious')
export const other = Buffer.from('other')
const value = Buffer.from('a value that occurs nowhere else')

const last = Buffer.from('the last value')

export const databaseOf = ({ server }: ClusterMember): string => join(server.dataDir, 'member', 'snap', 'db')

/** Flips a bit in every copy of `text` in a file. @returns the number of copies */
export function flipBits(path: string, text: Uint8Array): number {
  const bytes = readFileSync(path)
  const file = openSync(path, 'r+')
  let copies = 0
  for (let at = bytes.indexOf(text); at >= 0; at = bytes.indexOf(text, at + 1))
    copies += writeSync(file, Uint8Array.of(bytes[at]! ^ 1), 0, 1, at)
  closeSync(file)
  return copies
}

/** Corrupts `text` after the last write of `fill`, when its page is no longer copied. */
export async function corrupt(path: string, text = value): Promise<void> {
  await eventually('a commit', SOON_MS, () => Promise.resolve(readFileSync(path).includes(last) || undefined))
  flipBits(path, text)
}

/** Writes `value` and overwrites it, so that no cache holds it. @returns its revision */
export async function fill(cluster: ClusterProcess): Promise<bigint> {
  const { header } = await cluster.call(KVService.Put, { key, value })
  await cluster.call(KVService.Put, { key, value: Buffer.from('new') })
  await cluster.call(KVService.Put, { key: other, value: last })
  await cluster.settled()
  // Hash waits for a commit. Until that is synced, a member serves the rows from memory.
  for (const { grpc, isUp } of cluster.members) if (isUp) await grpc.call(MaintenanceService.Hash, {})
  return BigInt(header!.revision)
}

export async function assertRepaired(
  cluster: ClusterProcess,
  member: ClusterMember,
  revision: bigint,
): Promise<void> {
  const { kvs } = await eventually('the value', SOON_MS, () =>
    member.grpc.call(KVService.Range, { key, revision }),
  )
  assert.deepEqual(Buffer.from(kvs[0]!.value), value)
  assert.equal(await metricOf(member, 'etcd_ts_disk_corruptions_total{file="database"}'), 1)
  await cluster.call(KVService.Put, { key: other })
  await cluster.assertEqualHashes()
}
