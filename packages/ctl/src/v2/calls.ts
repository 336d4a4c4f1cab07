/** Requests for members, users and roles. An unexpected response becomes an error with the server's message. */
import { JsonReader } from '@etcd-ts/api'
import { messageOf } from '@etcd-ts/platform/error-texts'
import type { Action, Client } from './client.ts'
import type { Invocation } from './command.ts'
import { totalTimeout } from './deadline.ts'
import { ExitCode, Failure } from './failure.ts'
import { openClient } from './open-client.ts'
import type { HttpResponse } from './transport.ts'

export function expectNoArguments({ args }: Invocation): void {
  if (args.length > 0) throw new Failure(ExitCode.BadArguments, 'No arguments accepted')
}

/** Returns the single argument. @throws Failure with the message `missing` unless there is exactly one */
export function onlyArgument({ args }: Invocation, missing: string): string {
  const [word] = args
  if (word === undefined || args.length !== 1) throw new Failure(ExitCode.BadArguments, missing)
  return word
}

/** Opens a client for users and roles. Like in etcdctl, `--debug` prints its endpoints again. */
export async function openAuthClient(invocation: Invocation): Promise<Client> {
  const client = await openClient(invocation)
  if (invocation.globals.bool('debug'))
    invocation.io.err(`Cluster-Endpoints: ${client.endpoints.join(', ')}\n`)
  return client
}

/** Sends a request about users or roles, within `--total-timeout`. @throws Error with the server's message */
export async function authRequest(
  client: Client,
  { globals }: Invocation,
  action: Action,
): Promise<HttpResponse> {
  const response = await client.do(action, totalTimeout(globals))
  if (response.status !== 200 && response.status !== 201) throw new Error(errorTextOf(response))
  return response
}

/** The server's error message. A server without this API does not respond with JSON; Go's parse error is used then. */
function errorTextOf(response: HttpResponse): string {
  const reader = new JsonReader(response.body.toString(), 'unexpected end of JSON input')
  try {
    const value = reader.next()
    reader.end()
    const message = isObject(value) ? value['message'] : undefined
    return typeof message === 'string' && message !== '' ? message : unexpectedStatus(response)
  } catch (error) {
    return messageOf(error)
  }
}

function isObject(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null
}

/** The message for a rejected membership change. Only responses with one of `statuses` carry a message. */
export function memberErrorText(response: HttpResponse, statuses: readonly number[]): string {
  return statuses.includes(response.status) ? errorTextOf(response) : unexpectedStatus(response)
}

export function unexpectedStatus({ status }: HttpResponse): string {
  return `unexpected status code ${status}`
}
