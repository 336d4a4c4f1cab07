import { formatJson } from '@etcd-ts/api'
import { V2Code, V2Error } from '@etcd-ts/v2store'
import type { HttpRequest, HttpResponse } from '../http/messages.ts'
import { collectBody } from '../http/whole-body.ts'
import type { RaftLoop } from '../raft/raft-loop.ts'
import { KEYS_ROOT } from './keys-request.ts'

/** Answers with JSON. */
export function sendJson(response: HttpResponse, status: number, body: string): void {
  response.statusCode = status
  response.setHeader('Content-Type', 'application/json')
  response.setHeader('Content-Length', Buffer.byteLength(body))
  response.end(body)
}

/** Sets the headers of an answer from the store. @param index of the store */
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

/** Answers with an error: `{"message":...}`, without a newline. Errors of keys have another form. */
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

/** Answers a request for keys with an error of the store; any other error gets etcd's code 300. */
export function sendKeyError(response: HttpResponse, error: unknown): void {
  const shown =
    error instanceof V2Error
      ? error
      : new V2Error(V2Code.raftInternal, error instanceof Error ? error.message : String(error), 0)
  response.setHeader('X-Etcd-Index', shown.index)
  const { code, message, cause, index } = shown
  const about = formatJson(cause.startsWith(KEYS_ROOT) ? cause.slice(KEYS_ROOT.length) : cause)
  const line = `{"errorCode":${code},"message":${formatJson(message)},"cause":${about},"index":${index}}\n`
  sendJson(response, STATUS[code] ?? 400, line)
}

/** Calls `onDone` with `value`: at once, or when the promise resolves. */
export function whenResolved<Value>(
  value: Value | Promise<Value>,
  onDone: (value: Value) => void,
  onFailed: (error: unknown) => void,
): void {
  if (value instanceof Promise) value.then(onDone).catch(onFailed)
  else onDone(value)
}

/** The longest JSON body. */
const JSON_BYTES_MAX = 1024 * 1024

/**
 * Gives `onText` the JSON body of a request. Answers a body of another type (415) or one that is too long (400) itself.
 */
export function collectJson(
  request: HttpRequest,
  response: HttpResponse,
  onText: (text: string) => void,
): void {
  const given = request.headers['content-type'] ?? ''
  const semicolon = given.indexOf(';')
  const type = semicolon < 0 ? given : given.slice(0, semicolon).toLowerCase().trim()
  if (type !== 'application/json') {
    sendMessage(response, 415, `Bad Content-Type ${type}, accept application/json`)
    return
  }
  collectBody(request, JSON_BYTES_MAX, (body) => {
    if (body === undefined) sendMessage(response, 400, 'http: request body too large')
    else onText(body.toString())
  })
}
