import { type AnyCodec, etcdserverpb, formatJson } from '@etcd-ts/api'
import { latin1 } from '@etcd-ts/platform'

/** V8 hashes a longer string by its length alone. */
const KEY_BYTES_MAX = 16_383
/** Enough for the responses of one span of history, which its watchers get one after the other. */
const RECENT_BYTES_MAX = 2 * 1024 * 1024
/** The memory of an entry beyond its text. */
const ENTRY_BYTES = 128

/** The JSON of watch responses, by their bytes. */
const recent = new Map<string, string>()
let recentBytes = 0

/** Converts a message to JSON. Watchers of the same keys get equal responses, which are converted only once. */
export function jsonOf(codec: AnyCodec, message: Uint8Array): string {
  if (codec !== etcdserverpb.WatchResponse || message.length > KEY_BYTES_MAX) return convert(codec, message)
  const key = latin1(message)
  let json = recent.get(key)
  if (json !== undefined) return json
  if (recentBytes > RECENT_BYTES_MAX) {
    recent.clear()
    recentBytes = 0
  }
  recent.set(key, (json = convert(codec, message)))
  recentBytes += ENTRY_BYTES + key.length + json.length
  return json
}

function convert(codec: AnyCodec, message: Uint8Array): string {
  return formatJson(codec.toJson(codec.decode(message)))
}
