/** Commands about keys. */
import { quote, shellWord, textOf } from '@etcd-ts/api'
import { base64 } from './base64.ts'
import {
  type Commands,
  curl,
  curlCall,
  endOfFlags,
  etcdctl,
  redirected,
  type Target,
} from './command-line.ts'

/** A range of the API, whose keys are bytes in base64. */
interface WireRange {
  readonly key: string
  readonly range_end?: string
}

/** Values that nobody wants to see in a command line come from a file. */
const VALUE_MAX = 2000

/** Reads one key. @param revision undefined: as it is now */
export function getCommands(target: Target, key: string, revision?: number): Commands {
  const at = revision === undefined ? '' : ` --rev=${revision}`
  return {
    etcdctl: operation(target, `get${at}`, key),
    curl: curl(target, 'kv/range', {
      key: base64(key),
      ...(revision !== undefined && { revision: String(revision) }),
    }),
  }
}

/** Lists the names of the keys that begin with `start`. @param end the smallest key above them all */
export function listCommands(target: Target, start: string, end: Uint8Array | undefined): Commands {
  const range: WireRange = { key: base64(start || '\0'), range_end: base64(end ?? '\0') }
  return {
    etcdctl: operation(target, 'get --keys-only --prefix', start),
    curl: curl(target, 'kv/range', { ...range, keys_only: true }),
  }
}

/** Puts a key. */
export function putCommands(target: Target, key: string, value: Uint8Array | string): Commands {
  const request = (value: string): object => ({ key: base64(key), value })
  if (value.length > VALUE_MAX)
    return { etcdctl: putFile(target, [], key), curl: sendFile(target, 'kv/put', request) }
  return {
    etcdctl: operation(target, 'put', key, asText(value)),
    curl: curl(target, 'kv/put', request(base64(value))),
  }
}

/** Puts a key unless somebody has changed it after `revision`. @param revision 0: there is no such key yet */
export function changeCommands(
  target: Target,
  key: string,
  value: Uint8Array | string,
  revision: number,
): Commands {
  const compares = [unchanged(key, revision)]
  const request = (value: string): object =>
    guarded(key, revision, { requestPut: { key: base64(key), value } })
  if (value.length > VALUE_MAX)
    return { etcdctl: putFile(target, compares, key), curl: sendFile(target, 'kv/txn', request) }
  return {
    etcdctl: transaction(target, compares, line('put', key, asText(value))),
    curl: curl(target, 'kv/txn', request(base64(value))),
  }
}

function asText(value: Uint8Array | string): string {
  return typeof value === 'string' ? value : textOf(value)
}

/** Turns its input into what stands between the double quotes of a word in `etcdctl txn`. */
export const TO_ESCAPES = String.raw`od -An -v -tx1 | tr -d ' \n' | sed 's/../\\x&/g'`

/** Without the file, the value would be empty. */
const IF_FILE = 'test -r FILE &&'

function putFile(target: Target, compares: readonly string[], key: string): string {
  const put = `${shellWord(`put -- ${quote(key)} "`)}"$(cat FILE | ${TO_ESCAPES})"'"'`
  const lines = [...compares.map(shellWord), "''", put, "''", "''"].join(' ')
  return redirected(target, etcdctl(target, 'txn'), (txn) => `${IF_FILE} printf '%s\\n' ${lines} | ${txn}`)
}

/** The body goes through a pipe, because an argument holds only 128 KiB on Linux. */
function sendFile(target: Target, path: string, request: (value: string) => object): string {
  const body = JSON.stringify(request(`'"$(base64 < FILE | tr -d '[:space:]')"'`)).replaceAll('\\"', '"')
  return `${IF_FILE} printf %s '${body}' | ${curlCall(target, path)} -d @-`
}

/** Deletes a key unless somebody has changed it after `revision`. */
export function deleteCommands(target: Target, key: string, revision: number): Commands {
  return {
    etcdctl: transaction(target, [unchanged(key, revision)], line('del', key)),
    curl: curl(target, 'kv/txn', guarded(key, revision, { requestDeleteRange: { key: base64(key) } })),
  }
}

/** Deletes all keys that begin with `start`. @param end the smallest key above them all */
export function deleteAllCommands(target: Target, start: string, end: Uint8Array | undefined): Commands {
  return {
    etcdctl: operation(target, 'del --prefix', start),
    curl: curl(target, 'kv/deleterange', { key: base64(start || '\0'), range_end: base64(end ?? '\0') }),
  }
}

/** `get`, `put` or `del`. No argument can hold a NUL byte, but a line of a transaction can. */
function operation(target: Target, command: string, ...operands: readonly string[]): string {
  return operands.some((operand) => operand.includes('\0'))
    ? transaction(target, [], line(command, ...operands))
    : etcdctl(target, command, ...operands)
}

/** The three parts of a transaction: the comparisons, what they allow, and nothing otherwise. */
function transaction(target: Target, compares: readonly string[], success: string): string {
  const input = [...compares, '', success, '', ''].join('\n')
  return redirected(target, etcdctl(target, 'txn'), (txn) => `${txn} <<'END'\n${input}\nEND`)
}

function line(command: string, ...operands: readonly string[]): string {
  return [command, ...endOfFlags(operands), ...operands.map((operand) => quote(operand))].join(' ')
}

function unchanged(key: string, revision: number): string {
  return `mod(${quote(key)}) = "${revision}"`
}

function guarded(key: string, revision: number, request: object): object {
  const compare = { key: base64(key), target: 'MOD', modRevision: String(revision) }
  return { compare: [compare], success: [request] }
}
