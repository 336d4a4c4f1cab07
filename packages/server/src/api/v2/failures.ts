import { ApiError } from '@etcd-ts/api'
import type { Barrier } from '@etcd-ts/platform'
import { V2Error } from '@etcd-ts/v2store'
import type { HttpResponse } from '../http/messages.ts'
import { V2AuthError } from './auth/auth-error.ts'
import { sendMessage } from './responses.ts'

/**
 * Returns the function that ends a v2 request with an error, and that never throws. Every later callback of the request
 * passes its exceptions to it.
 *
 * @param send responds with a deliberate error. Any other exception goes to the barrier, and its text is not sent.
 */
export function failing(
  barrier: Barrier,
  response: HttpResponse,
  send: (response: HttpResponse, error: Error) => void = sendInternalError,
): (error: unknown) => void {
  return (error) => {
    if (error instanceof V2Error || error instanceof ApiError || error instanceof V2AuthError)
      barrier.run(
        () => send(response, error),
        () => response.destroy(),
      )
    else barrier.fail(error, () => sendInternalError(response))
  }
}

function sendInternalError(response: HttpResponse): void {
  if (response.headersSent) response.destroy()
  else sendMessage(response, 500, 'Internal Server Error')
}
