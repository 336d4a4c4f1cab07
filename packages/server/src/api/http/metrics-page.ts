import { constants, gzipSync } from 'node:zlib'
import type { MetricsPage } from '../../common/metrics/index.ts'
import type { HttpRequest, StreamedResponse } from './messages.ts'

export function sendMetrics(
  request: HttpRequest,
  response: StreamedResponse,
  { contentType, body }: MetricsPage,
): void {
  response.statusCode = 200
  response.setHeader('Content-Type', contentType)
  response.setHeader('Vary', 'Accept-Encoding')
  if (!prefersGzip(request.headers['accept-encoding'] ?? '')) {
    response.end(body)
    return
  }
  response.setHeader('Content-Encoding', 'gzip')
  // Synchronous on purpose: this level takes 1 to 2 ms, and a flood of scrapes in the libuv pool would delay file
  // operations.
  response.end(gzipSync(body, { level: constants.Z_BEST_SPEED }))
}

/** Whether an Accept-Encoding header gives gzip a higher weight than no encoding (RFC 9110, 12.5.3). */
export function prefersGzip(acceptEncoding: string): boolean {
  const weights = new Map<string, number>()
  for (const entry of acceptEncoding.toLowerCase().split(',')) {
    const [coding = '', weight = 'q=1'] = entry.split(';').map((part) => part.trim())
    weights.set(coding, Number(/^q=([\d.]+)$/.exec(weight)?.[1] ?? 0))
  }
  const weightOf = (coding: string): number => weights.get(coding) ?? weights.get('*') ?? 0
  return weightOf('gzip') > weightOf('identity')
}
