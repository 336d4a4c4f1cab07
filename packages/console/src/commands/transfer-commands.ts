/** Commands that export and import keys. curl saves a range response, which can be imported too. */
import { shellWord } from '@etcd-ts/api'
import { base64 } from './base64.ts'
import { type Commands, curl, curlCall, etcdctl, redirected, type Target } from './command-line.ts'

/** Exports all keys with the prefix `start`. @param end the range end of that prefix */
export function saveCommands(
  target: Target,
  start: string,
  end: Uint8Array | undefined,
  file: string,
): Commands {
  const range = { key: base64(start || '\0'), range_end: base64(end ?? '\0') }
  const save = etcdctl(target, 'export', start)
  return {
    etcdctl: redirected(target, save, (call) => `${call} > ${shellWord(file)}`),
    curl: `${curl(target, 'kv/range', range)} > ${shellWord(file)}`,
  }
}

/** Imports all keys of a file, overwriting existing ones. */
export function writeFileCommands(target: Target, file: string): Commands {
  const encoded = (name: string): string => `${name}: (.${name}_base64 // (.${name} | @base64))`
  return {
    etcdctl: etcdctl(target, 'import --apply', file),
    curl: `jq -c '(.kvs[]? | {key, value}), (.keys[]? | {${encoded('key')}, ${encoded('value')}})' < ${shellWord(file)} |
  while read -r pair; do printf %s "$pair" | ${curlCall(target, 'kv/put')} -d @-; done`,
  }
}
