import { messageOf } from '@etcd-ts/platform/error-texts'
import type { Invocation } from './command.ts'
import { totalTimeout } from './deadline.ts'
import { ExitCode, failed } from './failure.ts'
import type { FlagSpec } from './flags.ts'
import type { KeysResponse } from './keys.ts'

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
