/** Commands that save keys in a file and write them from one, in the form that `etcdctl` prints. */
import { base64 } from './base64.ts'
import { type Commands, curl, curlCall, etcdctl, type Target } from './command-line.ts'
import { shellWord } from './shell.ts'

/** Saves all keys that begin with `start`. @param end the smallest key above them all */
export function saveCommands(
  target: Target,
  start: string,
  end: Uint8Array | undefined,
  file: string,
): Commands {
  const range = { key: base64(start || '\0'), range_end: base64(end ?? '\0') }
  const prefix = start === '' ? "''" : shellWord(start)
  return {
    etcdctl: `${etcdctl(target, `get --prefix ${prefix} -w json`)} > ${shellWord(file)}`,
    curl: `${curl(target, 'kv/range', range)} > ${shellWord(file)}`,
  }
}

/** Writes all keys of a file, whatever is there. */
export function writeFileCommands(target: Target, file: string): Commands {
  const put = etcdctl(target, `put -- "$(base64 -d <<< "$key")"`)
  // Without a value, etcdctl would wait for one.
  return {
    etcdctl: `jq -r '.kvs[] | "\\(.key) \\(.value // "")"' ${shellWord(file)} |
  while read -r key value; do
    if [ "$value" ]; then base64 -d <<< "$value" | ${put}; else ${put} ''; fi
  done`,
    curl: `jq -c '.kvs[] | {key, value}' ${shellWord(file)} |
  while read -r pair; do ${curlCall(target, 'kv/put')} -d "$pair"; done`,
  }
}
