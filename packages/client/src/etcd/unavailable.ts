/** Adds to an error which endpoints cannot serve requests, and why. */
import { unavailableText } from '../core/sockets/unavailable-text.ts'
import type { TransportClient } from '../core/transport-client.ts'
import { EtcdError, type Reason } from './errors.ts'

/**
 * Returns `error` with the endpoints that are unavailable now, if there are any. If all are, that is the reason for a
 * timeout. The code and the outcome never change.
 */
export function withUnavailable(error: EtcdError, core: TransportClient): EtcdError {
  const unavailable = core.unavailableEndpoints()
  if (unavailable.length === 0) return error
  const isTotal = core.endpoints.every((text) => unavailable.some(({ endpoint }) => endpoint === text))
  const list = unavailableText(unavailable)
  const { code, endpoint, outcome, cause } = error
  const options = { code, endpoint, outcome, cause, unavailable }
  if (!isTotal || error.reason !== 'contextDeadlineExceeded')
    return new EtcdError(error.reason, `${error.message}; unavailable: ${list}`, options)
  const reason: Reason = unavailable.some(({ kind }) => kind === 'noLeader') ? 'noLeader' : 'unavailable'
  return new EtcdError(reason, `timed out because no endpoint is available: ${list}`, options)
}
