/** The requests of a Kubernetes API server: gets, lists, and writes that are conditional on the mod revision. */
import { randomBytes } from 'node:crypto'
import { etcdserverpb, type mvccpb } from '@etcd-ts/api'
import type { Client } from '@etcd-ts/client'
import { LIMITS } from './requests.ts'
import { type Run, pause, times, under } from './run.ts'

export const NAMESPACES = Array.from({ length: 50 }, (_, i) => `/registry/pods/namespace-${i}/`)
const KEYS = NAMESPACES.flatMap((namespace) => Array.from({ length: 40 }, (_, i) => `${namespace}pod-${i}`))

const WORKERS_PER_CLIENT = 10
const REQUESTS_PER_CLIENT_SECOND = 50

/** Fills the store, so that it does not grow while the curves are drawn. */
export async function createObjects(run: Run, client: Client): Promise<void> {
  const keys = [...KEYS]
  await times(32, async () => {
    for (let key = keys.pop(); key !== undefined; key = keys.pop())
      await change(run, client, key, newValue(run))
  })
}

export function useObjects(run: Run, client: Client): Promise<void> {
  const { random, stop } = run
  const steps: [weight: number, step: () => Promise<unknown>][] = [
    [48, () => get(run, client, random.pick(KEYS))],
    [2, () => list(run, client, random.pick(NAMESPACES))],
    [45, () => change(run, client, random.pick(KEYS), newValue(run))],
    [5, () => change(run, client, random.pick(KEYS), undefined)],
  ]
  const meanGapMs = (1000 * WORKERS_PER_CLIENT) / REQUESTS_PER_CLIENT_SECOND
  return times(WORKERS_PER_CLIENT, async () => {
    // The gap runs during the request, so that the rate does not depend on the latency.
    while (!stop.aborted) {
      await Promise.all([random.weighted(steps)(), pause(2 * meanGapMs * random.fraction(), stop)])
    }
  })
}

/** @returns the key's one entry or none, or undefined after an outage */
export async function get(run: Run, client: Client, key: string): Promise<mvccpb.KeyValue[] | undefined> {
  const { floor } = run.history
  const response = await run.requests.send(() => client.kv.range({ key: Buffer.from(key) }, LIMITS))
  if (response === undefined) return undefined
  run.history.read({ key, floor, revision: response.header!.revision, kvs: response.kvs })
  return response.kvs
}

/** @returns the revision of the list, or undefined after an outage */
export async function list(run: Run, client: Client, prefix: string): Promise<number | undefined> {
  const { floor } = run.history
  const response = await run.requests.send(() => client.kv.range(under(prefix), LIMITS))
  if (response === undefined) return undefined
  const { revision } = response.header!
  run.history.listed({ prefix, floor, revision, kvs: response.kvs })
  return revision
}

function newValue({ random }: Run): Uint8Array {
  return randomBytes(random.between(1024, 3072))
}

/** Creates, updates or, without a value, deletes a key. The history stands in for the API server's cache. */
export async function change(
  run: Run,
  client: Client,
  name: string,
  value: Uint8Array | undefined,
): Promise<void> {
  const { history, requests } = run
  const { floor } = history
  const ifRevision = history.revisionOf(name)
  if (value === undefined && ifRevision === 0) return
  const key = Buffer.from(name)
  const txn: etcdserverpb.TxnRequestInit = {
    compare: [
      {
        key,
        target: etcdserverpb.CompareTarget.MOD,
        targetUnion: { case: 'modRevision', value: BigInt(ifRevision) },
      },
    ],
    success: [
      {
        request:
          value === undefined
            ? { case: 'requestDeleteRange', value: { key } }
            : { case: 'requestPut', value: { key, value } },
      },
    ],
    failure: [{ request: { case: 'requestRange', value: { key } } }],
  }
  const response = await requests.send(() => client.kv.txn(txn, LIMITS))
  if (response === undefined) return
  const { revision } = response.header!
  const result = response.responses[0]!.response!
  if (result.case === 'responseRange') history.read({ key: name, floor, revision, kvs: result.value.kvs })
  else history.wrote({ key: name, value, ifRevision, floor, revision })
}
