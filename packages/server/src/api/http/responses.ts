import type { HttpRequest, HttpResponse } from './messages.ts'

/** Sends a plain-text error in the format of Go's `http.Error`: trailing newline and `nosniff`. */
export function sendError(response: HttpResponse, status: number, text: string): void {
  response.statusCode = status
  response.setHeader('Content-Type', 'text/plain; charset=utf-8')
  response.setHeader('X-Content-Type-Options', 'nosniff')
  response.end(`${text}\n`)
}

/** Sends 405 with an Allow header unless the request's method is in `allowed`. @returns whether it did */
export function rejectsMethod(
  request: HttpRequest,
  response: HttpResponse,
  allowed: readonly string[],
): boolean {
  if (allowed.includes(request.method ?? '')) return false
  response.setHeader('Allow', allowed.join(','))
  sendError(response, 405, 'Method Not Allowed')
  return true
}

export function sendNotFound(response: HttpResponse): void {
  sendError(response, 404, '404 page not found')
}

export function sendOk(response: HttpResponse, contentType: string, body: string): void {
  response.statusCode = 200
  response.setHeader('Content-Type', contentType)
  response.end(body)
}

/**
 * Closes the connection when its client has closed the sending side. Otherwise such a client still gets its response, as a
 * probe with `nc -N` expects. A client that has left looks the same, so every request that can wait for long must call this.
 */
export function cancelOnHalfClose(response: HttpResponse): void {
  response.cancelOnHalfClose?.()
}

/** Stands in for a request target that cannot be parsed. No route matches its path. */
const NO_TARGET = 'http://member/%'

/** The path and query of a request. The host of an absolute-form target is irrelevant to callers. */
export function targetOf(request: HttpRequest): URL {
  const target = request.url ?? '/'
  // Without the prefix, a path that starts with two slashes would be parsed as a host.
  const url = target.startsWith('/') ? `http://member${target}` : target
  return new URL(URL.canParse(url, 'http://member') ? url : NO_TARGET, 'http://member')
}

/** Ends a request after an unexpected exception. A response that has started can only be cut off. */
export function sendInternalError(response: HttpResponse): void {
  if (response.headersSent) response.destroy()
  else sendError(response, 500, 'Internal Server Error')
}
