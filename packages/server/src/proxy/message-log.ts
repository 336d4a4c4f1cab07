import { type AnyCodec, etcdserverpb, formatJson, isComplex, services } from '@etcd-ts/api'
import type { Logger } from '../common/log/index.ts'
import { type Rewriting, unchanged } from './namespace.ts'

/** Of a larger or complex message, only the size is logged. */
const CONTENT_BYTES_MAX = 16 * 1024

/** Logs the messages as the members receive and send them. The Auth service's content has passwords and tokens, and is omitted. */
export function logMessages(rewritings: Map<string, Rewriting>, logger: Logger): void {
  for (const service of Object.values(services)) {
    const isSecret = service === etcdserverpb.AuthService
    for (const method of Object.values(service)) {
      const log = (text: string, codec: AnyCodec, bytes: Uint8Array): void => {
        const hasContent = !isSecret && bytes.length <= CONTENT_BYTES_MAX && !isComplex(codec, bytes)
        const content = hasContent ? { content: formatJson(codec.toJson(codec.decode(bytes))) } : {}
        logger.info(text, { method: method.path, size: bytes.length, ...content })
      }
      const { request, response, ...rest } = rewritings.get(method.path) ?? unchanged
      rewritings.set(method.path, {
        ...rest,
        request: (bytes) => {
          const sent = request(bytes)
          log('sent a request to a member', method.request, sent)
          return sent
        },
        response: (bytes) => {
          log('received a response from a member', method.response, bytes)
          return response(bytes)
        },
      })
    }
  }
}
