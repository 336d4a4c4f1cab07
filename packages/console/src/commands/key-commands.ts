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

/** A range in the JSON gateway's format, with keys in base64. */
interface WireRange {
  readonly key: string
  readonly range_end?: string
}

/** Longer values are read from a file instead of appearing in the command line. */
const VALUE_MAX = 2000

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

/** Lists the keys with the prefix `start`. @param end the range end of that prefix */
export function listCommands(target: Target, start: string, end: Uint8Array | undefined): Commands {
  const range: WireRange = { key: base64(start || '\0'), range_end: base64(end ?? '\0') }
  return {
    etcdctl: operation(target, 'get --keys-only --prefix', start),
    curl: curl(target, 'kv/range', { ...range, keys_only: true }),
  }
}

/** Lists the largest prefixes and keys under the prefix `start`. */
export function usageCommands(target: Target, start: string): Commands {
  const request = { prefix: base64(start), depth: 1, prefixes_max: 30, keys_max: 10 }
  return { etcdctl: etcdctl(target, 'du --depth=1', start), curl: curl(target, 'diagnostics/usage', request) }
}

export function putCommands(target: Target, key: string, value: Uint8Array | string): Commands {
  const request = (value: string): object => ({ key: base64(key), value })
  if (value.length > VALUE_MAX)
    return { etcdctl: putFile(target, [], key), curl: sendFile(target, 'kv/put', request) }
  return {
    etcdctl: operation(target, 'put', key, asText(value)),
    curl: curl(target, 'kv/put', request(base64(value))),
  }
}

/** Puts a key if its mod revision is still `revision`. @param revision 0 if the key must not exist */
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

/** A shell filter that hex-escapes its input for use in a double-quoted word of `etcdctl txn`. */
const TO_ESCAPES = String.raw`od -An -v -tx1 | tr -d ' \n' | sed 's/../\\x&/g'`

/** Without this guard, a missing file would write an empty value. */
const IF_FILE = 'test -r FILE &&'

function putFile(target: Target, compares: readonly string[], key: string): string {
  const put = `${shellWord(`put -- ${quote(key)} "`)}"$(cat FILE | ${TO_ESCAPES})"'"'`
  const lines = [...compares.map(shellWord), "''", put, "''", "''"].join(' ')
  return redirected(target, etcdctl(target, 'txn'), (txn) => `${IF_FILE} printf '%s\\n' ${lines} | ${txn}`)
}

/** Pipes the body to curl, because Linux limits a single argument to 128 KiB. */
function sendFile(target: Target, path: string, request: (value: string) => object): string {
  const body = JSON.stringify(request(`'"$(base64 < FILE | tr -d '[:space:]')"'`)).replaceAll('\\"', '"')
  return `${IF_FILE} printf %s '${body}' | ${curlCall(target, path)} -d @-`
}

/** Deletes a key if its mod revision is still `revision`. */
export function deleteCommands(target: Target, key: string, revision: number): Commands {
  return {
    etcdctl: transaction(target, [unchanged(key, revision)], line('del', key)),
    curl: curl(target, 'kv/txn', guarded(key, revision, { requestDeleteRange: { key: base64(key) } })),
  }
}

/** Deletes all keys with the prefix `start`. @param end the range end of that prefix */
export function deleteAllCommands(target: Target, start: string, end: Uint8Array | undefined): Commands {
  return {
    etcdctl: operation(target, 'del --prefix', start),
    curl: curl(target, 'kv/deleterange', { key: base64(start || '\0'), range_end: base64(end ?? '\0') }),
  }
}

/** Builds `get`, `put` or `del`. Falls back to `txn` for a NUL byte, which a command-line argument cannot contain. */
function operation(target: Target, command: string, ...operands: readonly string[]): string {
  return operands.some((operand) => operand.includes('\0'))
    ? transaction(target, [], line(command, ...operands))
    : etcdctl(target, command, ...operands)
}

/** A transaction with comparisons, one success operation and no failure operations. */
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
