/** Commands that export and import keys in the JSON format of `etcdctl get`. */
import { shellWord } from '@etcd-ts/api'
import { base64 } from './base64.ts'
import { type Commands, curl, curlCall, etcdctl, redirected, type Target } from './command-line.ts'
import { TO_ESCAPES } from './key-commands.ts'

/** Exports all keys with the prefix `start`. @param end the range end of that prefix */
export function saveCommands(
  target: Target,
  start: string,
  end: Uint8Array | undefined,
  file: string,
): Commands {
  const range = { key: base64(start || '\0'), range_end: base64(end ?? '\0') }
  const get = etcdctl(target, 'get -w json --prefix', start)
  return {
    etcdctl: redirected(target, get, (call) => `${call} > ${shellWord(file)}`),
    curl: `${curl(target, 'kv/range', range)} > ${shellWord(file)}`,
  }
}

/** Imports all keys of a file, overwriting existing ones. */
export function writeFileCommands(target: Target, file: string): Commands {
  // Use `txn`, because arguments would lose NUL bytes and trailing newlines, and cannot hold large values.
  const escaped = (name: string): string => `"$(printf %s "$${name}" | base64 -d | ${TO_ESCAPES})"`
  const loop = (txn: string): string => `jq -r '.kvs[] | "\\(.key) \\(.value // "")"' < ${shellWord(file)} |
  while read -r key value; do
    printf '\\nput -- "%s" "%s"\\n\\n\\n' \\
      ${escaped('key')} \\
      ${escaped('value')} | ${txn}
  done`
  return {
    etcdctl: redirected(target, etcdctl(target, 'txn'), loop),
    curl: `jq -c '.kvs[] | {key, value}' < ${shellWord(file)} |
  while read -r pair; do printf %s "$pair" | ${curlCall(target, 'kv/put')} -d @-; done`,
  }
}
