import type { Invocation } from './command.ts'
import { ask, keyOf, ttlOf } from './key-command.ts'
import { showAnswer } from './keys-output.ts'
import { writeKey } from './keys.ts'
import { openClient } from './open-client.ts'

/**
 * Creates a directory or updates its TTL.
 *
 * @param prevExist whether the directory must or must not exist; undefined for either
 * @throws Failure
 */
export async function writeDirectory(invocation: Invocation, prevExist: boolean | undefined): Promise<void> {
  const client = await openClient(invocation)
  const key = keyOf(invocation)
  const options = { dir: true, ttl: ttlOf(invocation), ...(prevExist !== undefined && { prevExist }) }
  const answer = await ask(invocation, (signal) => writeKey(client, key, '', options, signal))
  const format = invocation.globals.text('output')
  if (format !== 'simple') showAnswer(answer, format, invocation.io)
}
