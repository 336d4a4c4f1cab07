import { messageOf } from '@etcd-ts/platform/error-texts'
import { textOf } from '@etcd-ts/api'
import type { Invocation } from './command.ts'
import { totalTimeout } from './deadline.ts'
import { ExitCode, failed } from './failure.ts'
import type { FlagSpec } from './flags.ts'
import { type KeysResponse, deleteKey, type DeleteOptions, writeKey } from './keys.ts'
import { printResponse } from './keys-output.ts'
import { openClient } from './open-client.ts'

export const ttlFlag: FlagSpec = { names: ['ttl'], type: 'int', usage: 'TTL in seconds' }
export const sortFlag: FlagSpec = { names: ['sort'], type: 'bool', usage: 'sort by name' }
export const quorumFlag: FlagSpec = {
  names: ['quorum', 'q'],
  type: 'bool',
  usage: 'do a quorum (linearizable) read',
}
export const recursiveFlag: FlagSpec = {
  names: ['recursive', 'r'],
  type: 'bool',
  usage: 'include all keys under the directory',
}

export const afterIndexFlag: FlagSpec = {
  names: ['after-index'],
  type: 'int',
  usage: 'only changes after this index',
}

/** Returns the key argument, or `otherwise`. @throws Failure if there is neither */
export function keyOf({ args: [key] }: Invocation, otherwise?: string): string {
  const found = key ?? otherwise
  if (found === undefined) throw failed(ExitCode.BadArguments, 'key required')
  return found
}

/** Returns the value argument, or all of standard input. @throws Failure if both are missing */
export async function valueOf({ args: [, value], io }: Invocation): Promise<string> {
  const found = value ?? textOf(await io.readAll())
  if (value === undefined && found === '') throw failed(ExitCode.BadArguments, 'value required')
  return found
}

const NANOSECONDS = 1_000_000_000n

/** `--ttl` in seconds. It overflows as in etcdctl, which converts it to 64-bit nanoseconds. */
export function ttlOf({ flags }: Invocation): bigint {
  return BigInt.asIntN(64, flags.integer('ttl') * NANOSECONDS) / NANOSECONDS
}

/** Sends one request within `--total-timeout`. @throws Failure with the exit code for server errors */
export async function keysRequest(
  { globals }: Invocation,
  call: (signal: AbortSignal) => Promise<KeysResponse>,
): Promise<KeysResponse> {
  return call(totalTimeout(globals)).catch(serverError)
}

export function serverError(error: unknown): never {
  throw failed(ExitCode.ServerError, error instanceof Error ? error : messageOf(error))
}

/** Deletes a key or a directory. For a directory, the simple format prints nothing. @throws Failure */
export async function removeKey(invocation: Invocation, options: DeleteOptions): Promise<void> {
  const client = await openClient(invocation)
  const key = keyOf(invocation)
  const response = await keysRequest(invocation, (signal) => deleteKey(client, key, options, signal))
  const format = invocation.globals.text('output')
  if (!response.node.dir || format !== 'simple') printResponse(response, format, invocation.io)
}

/** Creates a directory or updates its TTL. @param prevExist whether it must exist; undefined for either */
export async function writeDirectory(invocation: Invocation, prevExist: boolean | undefined): Promise<void> {
  const client = await openClient(invocation)
  const key = keyOf(invocation)
  const options = { dir: true, ttl: ttlOf(invocation), ...(prevExist !== undefined && { prevExist }) }
  const response = await keysRequest(invocation, (signal) => writeKey(client, key, '', options, signal))
  const format = invocation.globals.text('output')
  if (format !== 'simple') printResponse(response, format, invocation.io)
}
