import { STATUS_CODES } from 'node:http'
import { formatJson } from '@etcd-ts/api'
import { Code, type Status } from '@etcd-ts/grpc'
import type { Ending } from './exchange.ts'

/** Codes that are not listed map to 500. */
const httpStatusByCode: Readonly<Record<number, number>> = {
  [Code.Ok]: 200,
  [Code.Cancelled]: 408,
  [Code.InvalidArgument]: 400,
  [Code.DeadlineExceeded]: 504,
  [Code.NotFound]: 404,
  [Code.AlreadyExists]: 409,
  [Code.PermissionDenied]: 403,
  [Code.ResourceExhausted]: 429,
  [Code.FailedPrecondition]: 400,
  [Code.Aborted]: 409,
  [Code.OutOfRange]: 400,
  [Code.Unimplemented]: 501,
  [Code.Unavailable]: 503,
  [Code.Unauthenticated]: 401,
}

export function httpStatusOf(code: number): number {
  return httpStatusByCode[code] ?? 500
}

/** The response of a failed call. Zero and empty fields are omitted, as in every protobuf JSON message. */
export function errorEnding({ code, message }: Status): Ending {
  const body = formatJson({
    ...(message !== '' && { error: message }),
    ...(code !== 0 && { code }),
    ...(message !== '' && { message }),
  })
  return { status: httpStatusOf(code), body, ...(code === Code.Unauthenticated && { challenge: message }) }
}

/** The last line of a failed stream. It has the fields of etcd 3.5, and the `code` of later releases. */
export function streamErrorBody({ code, message }: Status): string {
  const httpCode = httpStatusOf(code)
  return formatJson({
    error: {
      ...(code !== 0 && { grpc_code: code }),
      http_code: httpCode,
      ...(message !== '' && { message }),
      http_status: STATUS_CODES[httpCode] ?? '',
      ...(code !== 0 && { code }),
    },
  })
}
