/** Calls as the JSON gateway of a member takes them: messages are bytes on this side, and JSON on the other. */
import { gatewayMethods, JsonError, type JsonValue, type ServiceMethod } from '@etcd-ts/api'
import { Code, GrpcError } from '@etcd-ts/grpc/call'

const methods = new Map<string, GatewayMethod>()

/** A method that the gateway has. */
export class GatewayMethod {
  /** Where it is, behind the URL of a member. */
  readonly target: string
  readonly #method: ServiceMethod

  constructor(target: string, method: ServiceMethod) {
    this.target = target
    this.#method = method
  }

  /** @param path `/package.Service/Method` @throws GrpcError when the gateway does not have it */
  static at(path: string): GatewayMethod {
    if (methods.size === 0) {
      // Of two places, the first is the newer one.
      for (const [target, method] of Array.from(gatewayMethods).reverse())
        methods.set(method.path, new GatewayMethod(target, method))
    }
    const method = methods.get(path)
    if (method === undefined)
      throw new GrpcError(Code.Unimplemented, `the JSON gateway does not have ${path}`)
    return method
  }

  requestText(message: Uint8Array): string {
    const { request } = this.#method
    return JSON.stringify(request.toJson(request.decode(message)))
  }

  /** The answer in the text of a call that has one; undefined when it is none. */
  responseIn(text: string): Uint8Array | undefined {
    return this.#encodeResponse(parsed(text))
  }

  /** The answer in a message of a stream; undefined when it is an error, or nothing of a gateway. */
  resultIn(text: string): Uint8Array | undefined {
    const message = parsed(text)
    return isObject(message) ? this.#encodeResponse(message['result']) : undefined
  }

  #encodeResponse(json: JsonValue | undefined): Uint8Array | undefined {
    if (json === undefined) return undefined
    const { response } = this.#method
    try {
      return response.encode(response.fromJson(json))
    } catch (error) {
      if (!(error instanceof JsonError)) throw error
      return undefined
    }
  }
}

/** HTTP statuses of proxies that do not reach the member. */
const BAD_GATEWAY: ReadonlySet<number> = new Set([502, 503, 504])

/**
 * The status in an answer that is an error, or in the last message of a stream.
 *
 * @param text JSON of the gateway, or what a proxy or another server says
 * @param httpStatus of the answer; a stream has none
 */
export function errorIn(text: string, authority: string, httpStatus = 0): GrpcError {
  const json = parsed(text)
  if (isObject(json)) {
    const { grpc_code, code = grpc_code, message = '' } = isObject(json['error']) ? json['error'] : json
    if (typeof code === 'number' && typeof message === 'string')
      return new GrpcError(code, message, { authority })
  }
  const detail = `${authority} responded${httpStatus === 0 ? '' : ` with status ${httpStatus}`}: ${text.trim().slice(0, 200)}`
  const fallback = httpStatus === 404 ? Code.Unimplemented : Code.Unknown
  return new GrpcError(BAD_GATEWAY.has(httpStatus) ? Code.Unavailable : fallback, detail, { authority })
}

function parsed(text: string): JsonValue | undefined {
  try {
    return JSON.parse(text) as JsonValue
  } catch {
    return undefined // plain text or a page, whose words say more than an error about its syntax
  }
}

function isObject(value: JsonValue | undefined): value is { readonly [name: string]: JsonValue } {
  return typeof value === 'object' && value !== null && !Array.isArray(value)
}
