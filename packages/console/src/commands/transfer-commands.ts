/** Commands that save keys in a file and write them from one, in the form that `etcdctl` prints. */
import { shellWord } from '@etcd-ts/api'
import { base64 } from './base64.ts'
import { type Commands, curl, curlCall, etcdctl, redirected, type Target } from './command-line.ts'
import { TO_ESCAPES } from './key-commands.ts'

/** Saves all keys that begin with `start`. @param end the smallest key above them all */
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

/** Writes all keys of a file, whatever is there. */
export function writeFileCommands(target: Target, file: string): Commands {
  // As arguments, keys would lose NUL bytes and newlines at their ends, and large values would not fit.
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
