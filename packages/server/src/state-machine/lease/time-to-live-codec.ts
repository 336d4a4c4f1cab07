import { type etcdserverpb, leasepb, readLength } from '@etcd-ts/api'
import type { Task } from '@etcd-ts/platform'
import type { TimeToLive } from './leader-leases.ts'

/**
 * Codec of the leader's TimeToLive response to a peer, compatible with etcd:
 *
 *     0a len LeaseTimeToLiveResponse      (the only field of LeaseInternalResponse)
 *
 * For a lease with very many keys, the field is repeated with a subset of the keys in each. Protobuf merges repeated
 * occurrences of a message field, so any decoder sees a single response.
 */

const RESPONSE_TAG = 0x0a
const KEYS_PER_FIELD = 5000

const { LeaseInternalResponse } = leasepb

/** Encodes the response in chunks that take about a millisecond each. */
export function* encodeTimeToLive(result: TimeToLive): Generator<Uint8Array> {
  for (let i = 0; i === 0 || i < result.keys.length; i += KEYS_PER_FIELD) {
    const keys = result.keys.slice(i, i + KEYS_PER_FIELD).map((key) => Buffer.from(key, 'latin1'))
    const part = i === 0 ? { ...result, header: { revision: result.revision }, keys } : { keys }
    yield LeaseInternalResponse.encode({ LeaseTimeToLiveResponse: part })
  }
}

export function* decodeTimeToLive(bytes: Uint8Array): Task<TimeToLive | undefined> {
  let result: etcdserverpb.LeaseTimeToLiveResponse | undefined
  const names: string[] = []
  for (let at = 0; at < bytes.length;) {
    const end = bytes[at] === RESPONSE_TAG ? readLength(bytes, at + 1, bytes.length) : bytes.length
    const part = LeaseInternalResponse.decode(bytes, at, end).LeaseTimeToLiveResponse
    result ??= part
    for (const key of part?.keys ?? []) names.push(latin1Of(key))
    at = end
    yield
  }
  return result === undefined ? undefined : { ...result, keys: names, revision: result.header?.revision ?? 0 }
}

function latin1Of(bytes: Uint8Array): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString('latin1')
}
