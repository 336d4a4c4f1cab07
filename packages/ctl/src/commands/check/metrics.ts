import { get as getPlain, type IncomingMessage } from 'node:http'
import { get as getTls } from 'node:https'
import { isSecure, parseEndpoint, type TlsOptions } from '@etcd-ts/client'
import { TlsDialer } from '@etcd-ts/platform/tls'

const METRIC = /^process_resident_memory_bytes (\S+)$/m

/** Reads the member's resident memory from `/metrics`. Returns undefined if the metric is unavailable. */
export async function residentBytes(
  endpoint: string,
  tls: TlsOptions | undefined,
): Promise<number | undefined> {
  const parsed = parseEndpoint(endpoint)
  const { host, port, path } = parsed
  const address = path === undefined ? { host, port } : { socketPath: path }
  const request = { ...address, path: '/metrics', headers: { connection: 'close' } }
  try {
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      const sent = isSecure(parsed, tls)
        ? getTls(
            {
              ...request,
              ...new TlsDialer(tls).requestOptions(path === undefined ? { host, port } : { path }),
            },
            resolve,
          )
        : getPlain(request, resolve)
      sent.on('error', reject)
    })
    let text = ''
    for await (const chunk of response.setEncoding('utf8')) text += String(chunk)
    const bytes = Number(METRIC.exec(text)?.[1])
    return Number.isFinite(bytes) ? bytes : undefined
  } catch {
    return undefined // the caller reports the failure
  }
}
