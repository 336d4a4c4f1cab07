/**
 * What the leader tells another member about a lease, as in etcd:
 *
 *     0a len LeaseTimeToLiveResponse      (the only field of LeaseInternalResponse)
 *
 * For a lease with very many keys the field comes several times, each with some of them. Whoever decodes the message joins them:
 * that is how Protocol Buffers read a message that comes again.
 */
import { type etcdserverpb, leasepb, readLength } from '@etcd-ts/api'
import type { Task } from '@etcd-ts/platform'
import type { LeaseLife } from './leader-leases.ts'

const LIFE_TAG = 0x0a
const KEYS_PER_FIELD = 5000

const { LeaseInternalResponse } = leasepb

/** Encodes the message in pieces, each of which takes about a millisecond. */
export function* encodeLife(life: LeaseLife): Generator<Uint8Array> {
  for (let i = 0; i === 0 || i < life.keys.length; i += KEYS_PER_FIELD) {
    const keys = life.keys.slice(i, i + KEYS_PER_FIELD).map((key) => Buffer.from(key, 'latin1'))
    const part = i === 0 ? { ...life, header: { revision: life.revision }, keys } : { keys }
    yield LeaseInternalResponse.encode({ LeaseTimeToLiveResponse: part })
  }
}

/** @throws DecodeError */
export function* decodeLife(bytes: Uint8Array): Task<LeaseLife | undefined> {
  let life: etcdserverpb.LeaseTimeToLiveResponse | undefined
  const names: string[] = []
  for (let at = 0; at < bytes.length;) {
    const end = bytes[at] === LIFE_TAG ? readLength(bytes, at + 1, bytes.length) : bytes.length
    const part = LeaseInternalResponse.decode(bytes, at, end).LeaseTimeToLiveResponse
    life ??= part
    for (const key of part?.keys ?? []) names.push(latin1Of(key))
    at = end
    yield
  }
  return life === undefined ? undefined : { ...life, keys: names, revision: life.header?.revision ?? 0 }
}

function latin1Of(bytes: Uint8Array): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString('latin1')
}
