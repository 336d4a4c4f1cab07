import type { HttpRequest, HttpResponse } from './messages.ts'

/** A text answer as Go's `http.Error` gives it: trailing newline, nosniff. */
export function sendError(response: HttpResponse, status: number, text: string): void {
  response.statusCode = status
  response.setHeader('Content-Type', 'text/plain; charset=utf-8')
  response.setHeader('X-Content-Type-Options', 'nosniff')
  response.end(`${text}\n`)
}

/** 405 with the methods that would do, unless the request's method is one of them. @returns whether it answered */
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

/** 200 with a body whose content type is the given one. */
export function sendOk(response: HttpResponse, contentType: string, body: string): void {
  response.statusCode = 200
  response.setHeader('Content-Type', contentType)
  response.end(body)
}

/** What is answered for when a target is no URL: a path that nobody serves. */
const NO_TARGET = 'http://member/%'

/** Path and query of a request target; an absolute-form target loses its authority. */
export function targetOf(request: HttpRequest): URL {
  const target = request.url ?? '/'
  // By itself a path that begins with two slashes would be an authority.
  const url = target.startsWith('/') ? `http://member${target}` : target
  return new URL(URL.canParse(url, 'http://member') ? url : NO_TARGET, 'http://member')
}
