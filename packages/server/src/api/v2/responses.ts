import { formatJson } from '@etcd-ts/api'
import { V2Code, V2Error, jsonString } from '@etcd-ts/v2store'
import type { HttpRequest, HttpResponse } from '../http/messages.ts'
import { collectBody } from '../http/whole-body.ts'
import type { RaftLoop } from '../../consensus/raft/raft-loop.ts'
import { KEYS_ROOT } from './keys-request.ts'

export function sendJson(response: HttpResponse, status: number, body: string): void {
  response.statusCode = status
  response.setHeader('Content-Type', 'application/json')
  response.end(body)
}

/** Sets the headers that every key response carries. @param index the v2 store's index */
export function setStoreHeaders(
  response: HttpResponse,
  index: number,
  { committedIndex, term }: Pick<RaftLoop, 'committedIndex' | 'term'>,
): void {
  response.setHeader('Content-Type', 'application/json')
  response.setHeader('X-Etcd-Index', index)
  response.setHeader('X-Raft-Index', committedIndex)
  response.setHeader('X-Raft-Term', term)
}

/** Sends an error as `{"message":...}`, without a trailing newline. Key requests use `sendKeyError` instead. */
export function sendMessage(response: HttpResponse, status: number, message: string): void {
  sendJson(response, status, `{"message":${formatJson(message)}}`)
}

const STATUS: Readonly<Record<number, number>> = {
  [V2Code.keyNotFound]: 404,
  [V2Code.compareFailed]: 412,
  [V2Code.notFile]: 403,
  [V2Code.nodeExists]: 412,
  [V2Code.directoryNotEmpty]: 403,
  [V2Code.unauthorized]: 401,
  [V2Code.raftInternal]: 500,
  [V2Code.leaderElect]: 500,
}

/** Sends the error of a key request. Anything but a `V2Error` is reported as code 300, as in etcd. */
export function sendKeyError(response: HttpResponse, error: Error): void {
  const shown = error instanceof V2Error ? error : new V2Error(V2Code.raftInternal, error.message, 0)
  response.setHeader('X-Etcd-Index', shown.index)
  sendJson(response, STATUS[shown.code] ?? 400, keyErrorLine(shown))
}

export function keyErrorLine({ code, message, cause, index }: V2Error): string {
  const about = jsonString(cause.startsWith(KEYS_ROOT) ? cause.slice(KEYS_ROOT.length) : cause)
  return `{"errorCode":${code},"message":${formatJson(message)},"cause":${about},"index":${index}}\n`
}

/** Calls `onDone` synchronously for a plain value, and later for a promise. The common case then costs no microtask. */
export function whenResolved<Value>(
  value: Value | Promise<Value>,
  onDone: (value: Value) => void,
  onFailed: (error: unknown) => void,
): void {
  if (value instanceof Promise) value.then(onDone).catch(onFailed)
  else onDone(value)
}

const JSON_BYTES_MAX = 1024 * 1024

/**
 * Responds with 415 for a content type other than JSON, and with 400 if the body is too large. Exceptions of
 * `onText` go to `onFailed`.
 */
export function collectJson(
  request: HttpRequest,
  response: HttpResponse,
  onText: (text: string) => void,
  onFailed: (error: unknown) => void,
): void {
  const given = request.headers['content-type'] ?? ''
  const semicolon = given.indexOf(';')
  const type = semicolon < 0 ? given : given.slice(0, semicolon).toLowerCase().trim()
  if (type !== 'application/json') {
    sendMessage(response, 415, `Bad Content-Type ${type}, accept application/json`)
    return
  }
  collectBody(request, JSON_BYTES_MAX, (body) => {
    try {
      if (body === undefined) sendMessage(response, 400, 'http: request body too large')
      else onText(body.toString())
    } catch (error) {
      onFailed(error)
    }
  })
}
