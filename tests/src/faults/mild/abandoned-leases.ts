/** Leases whose owner dies right after the grant. Each election restarts their TTL. */
import { setTimeout as sleep } from 'node:timers/promises'
import { etcdserverpb } from '@etcd-ts/api'
import { eventually } from '@etcd-ts/testkit'
import type { Member } from '../cluster.ts'

const { KVService, LeaseService } = etcdserverpb
const TTL = 5
const OVERDUE_MS = 2 * TTL * 1000
const INTERVAL_MS = 2000
const ATTEMPT = { timeoutMs: 1000 }

async function outlivesOwner(members: readonly Member[], key: Uint8Array): Promise<boolean> {
  let attempts = 0
  const written = await eventually('a lease', Infinity, async () => {
    const { grpc } = members[attempts++ % members.length]!
    const { ID } = await grpc.call(LeaseService.LeaseGrant, { TTL: BigInt(TTL) }, ATTEMPT)
    return (await grpc.call(KVService.Put, { key, lease: ID }, ATTEMPT)).header
  })
  await sleep(OVERDUE_MS)
  // Any member may be paused or behind, so it suffices that one has seen the key come and go.
  const reads = await Promise.allSettled(
    members.map(({ grpc }) => grpc.call(KVService.Range, { key, serializable: true }, ATTEMPT)),
  )
  return !reads.some(
    (read) =>
      read.status === 'fulfilled' &&
      read.value.kvs.length === 0 &&
      read.value.header!.revision > written.revision,
  )
}

/** Abandons leases until the process exits. @returns how many have outlived their owner so far */
export function abandonLeases(members: readonly Member[]): () => number {
  let abandoned = 0
  let outlived = 0
  async function abandon(): Promise<void> {
    if (await outlivesOwner(members, Buffer.from(`abandoned/${abandoned++}`))) outlived++
  }
  setInterval(() => void abandon(), INTERVAL_MS)
  return () => outlived
}
