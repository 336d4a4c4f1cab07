/** What the quota counts for the rows that the index refers to. `rows/` defines their encoding. */
import { sizeOfPayload } from '@etcd-ts/api'
import { rowBytes } from '@etcd-ts/backend'

const REVISION_KEY_BYTES = 17

/** @param rowLength the length of the encoded key-value pair */
export function pairBytes(rowLength: number): number {
  return rowBytes(REVISION_KEY_BYTES, rowLength)
}

/** A tombstone has a mark after its revision, and only the key in its value. */
export function tombstoneBytes(keyLength: number): number {
  return rowBytes(REVISION_KEY_BYTES + 1, 1 + sizeOfPayload(keyLength))
}
