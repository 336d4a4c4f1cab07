/** What the clients of a soak run share. */
import { setTimeout as sleep } from 'node:timers/promises'
import type { etcdserverpb, mvccpb } from '@etcd-ts/api'
import { type Client, prefixEnd } from '@etcd-ts/client'
import type { SeededRandom } from '@etcd-ts/testkit'
import { SOON_MS } from '../common/cluster-faults.ts'
import type { History } from './history.ts'
import type { Requests } from './requests.ts'

export interface Run {
  /** Creates a client with its own connections and token. It is closed with the run at the latest. */
  readonly connect: () => Client
  readonly disconnect: (client: Client) => void
  readonly history: History
  readonly requests: Requests
  readonly random: SeededRandom
  /** Asks the clients to finish what they are doing. */
  readonly stop: AbortSignal
}

/** The range of all keys with a prefix. */
export function under(prefix: string): { key: Uint8Array; rangeEnd: Uint8Array } {
  const key = Buffer.from(prefix)
  return { key, rangeEnd: prefixEnd(key) }
}

/** Reads all keys in pages, because a small member cannot hold them in one response. */
export async function readAllKeys(
  range: (request: etcdserverpb.RangeRequestInit) => Promise<etcdserverpb.RangeResponse>,
  revision: number,
): Promise<mvccpb.KeyValue[]> {
  const all: mvccpb.KeyValue[] = []
  const { key: first, rangeEnd } = under('/')
  for (let key = first; ; key = Buffer.concat([all.at(-1)!.key, Buffer.of(0)])) {
    const { kvs, more } = await range({ key, rangeEnd, revision: BigInt(revision), limit: 500n })
    all.push(...kvs)
    if (!more) return all
  }
}

/** Sleeps. @returns false, without waiting any longer, once `stop` has aborted */
export function pause(ms: number, stop: AbortSignal): Promise<boolean> {
  return sleep(ms, true, { signal: stop }).catch(() => false)
}

/** Runs `count` copies of a task concurrently. */
export async function times(count: number, task: (index: number) => Promise<void>): Promise<void> {
  await Promise.all(Array.from({ length: count }, (_, index) => task(index)))
}

/** Turns a hang into a failure. */
export function within<Result>(what: string, work: Promise<Result>): Promise<Result> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => reject(new Error(`waited ${SOON_MS} ms for ${what}`)), SOON_MS)
    void work.then(resolve, reject).finally(() => clearTimeout(timer))
  })
}
