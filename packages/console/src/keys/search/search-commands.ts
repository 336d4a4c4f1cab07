import { shellWord } from '@etcd-ts/api'
import { base64 } from '../../commands/base64.ts'
import { type Commands, curl, etcdctl, redirected, type Target } from '../../commands/command-line.ts'
import type { Criteria } from './criteria.ts'

/** Reads all keys from the prefix `start` to its range end `end`, and filters them with `jq`. */
export function searchCommands(
  target: Target,
  start: string,
  end: Uint8Array | undefined,
  criteria: Criteria,
): Commands {
  const filter = `.kvs[]? | ${conditionOf(criteria)}.key | @base64d`
  const choose = `jq -r ${shellWord(filter)}`
  const range = { key: base64(start || '\0'), range_end: base64(end ?? '\0') }
  const get = etcdctl(target, 'get -w json --prefix', start)
  return {
    etcdctl: redirected(target, get, (call) => `${call} | ${choose}`),
    curl: `${curl(target, 'kv/range', range)} | ${choose}`,
  }
}

/** The jq filter must accept 64-bit integers as numbers (`etcdctl`) and as strings (the JSON gateway). */
function conditionOf({ inKey, inValue, bytesMin, lease }: Criteria): string {
  const has = (field: string, text: string): string =>
    `(${field} | @base64d | ascii_downcase | contains(${JSON.stringify(text.toLowerCase())}))`
  const conditions = [
    inKey !== '' && has('.key', inKey),
    inValue !== '' && has('.value // ""', inValue),
    bytesMin > 0 && `(.value // "" | @base64d | utf8bytelength >= ${bytesMin})`,
    lease === '*' && '(.lease // 0 | tonumber != 0)',
    /^[\da-f]+$/.test(lease) && `(.lease // 0 | tonumber == ${BigInt(`0x${lease}`)})`,
  ].filter((condition) => condition !== false)
  return conditions.length === 0 ? '' : `select(${conditions.join(' and ')}) | `
}
