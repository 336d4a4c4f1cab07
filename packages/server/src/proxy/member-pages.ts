import { type IncomingMessage, get as getPlain } from 'node:http'
import { get as getSecure } from 'node:https'
import { text } from 'node:stream/consumers'
import { isSecure, parseEndpoint } from '@etcd-ts/client'
import { dialerOf } from '@etcd-ts/platform/tls'
import type { Members } from './members.ts'

const TIMEOUT_MS = 5000

/** Fetches `path` from the first endpoint that responds with 200. @throws the last endpoint's error */
export async function pageOfMember(
  path: string,
  { endpoints, tls }: Members,
): Promise<{ readonly contentType: string; readonly body: string }> {
  let lastError: unknown
  for (const { address, hostname, port, url } of endpoints) {
    try {
      const response = await new Promise<IncomingMessage>((resolve, reject) => {
        const signal = AbortSignal.timeout(TIMEOUT_MS)
        const request = isSecure(parseEndpoint(url), tls)
          ? getSecure(
              `https://${address}${path}`,
              { signal, ...dialerOf(tls).requestOptions({ host: hostname, port }) },
              resolve,
            )
          : getPlain(`http://${address}${path}`, { signal }, resolve)
        request.on('error', reject)
      })
      const body = await text(response)
      if (response.statusCode === 200) return { contentType: response.headers['content-type'] ?? '', body }
      lastError = new Error(`${address} responded with status ${response.statusCode}`)
    } catch (error) {
      lastError = error
    }
  }
  throw lastError
}
