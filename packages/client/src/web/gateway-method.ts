/** Translates between the client's protobuf bytes and the JSON of a member's gateway. */
import { gatewayMethods, JsonError, type JsonValue, type ServiceMethod, statusTable } from '@etcd-ts/api'
import { Code, GrpcError } from '@etcd-ts/grpc/call'

const methods = new Map<string, GatewayMethod>()

/** A gRPC method that the gateway serves. */
export class GatewayMethod {
  /** The route, relative to the member's URL. */
  readonly target: string
  readonly #method: ServiceMethod

  constructor(target: string, method: ServiceMethod) {
    this.target = target
    this.#method = method
  }

  /**
   * @param path `/package.Service/Method`
   * @throws GrpcError if the gateway has no route for it
   */
  static at(path: string): GatewayMethod {
    if (methods.size === 0) {
      // If a method has two routes, the first is the newer one and must win.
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

  /** Encodes the body of a unary response; undefined if it is not a valid response. */
  responseIn(text: string): Uint8Array | undefined {
    const json = parsed(text)
    // A WebSocket has no HTTP status that tells an error from a response.
    return isObject(json) && 'code' in json ? undefined : this.#encodeResponse(json)
  }

  /** Encodes the `result` of a stream message; undefined if the message is an error or does not come from a gateway. */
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

/** The HTTP statuses with which a proxy reports that it cannot reach the member. */
const BAD_GATEWAY: ReadonlySet<number> = new Set([502, 503, 504])

/**
 * Extracts the gRPC status from an error response or from the last message of a stream.
 *
 * @param text the gateway's JSON, or the body from a proxy or another server
 * @param httpStatus 0 for a stream
 */
export function errorIn(text: string, authority: string, httpStatus = 0): GrpcError {
  const json = parsed(text)
  if (isObject(json)) {
    const { grpc_code, code = grpc_code, message = '' } = isObject(json['error']) ? json['error'] : json
    if (typeof code === 'number' && typeof message === 'string') {
      // The gateway is part of a member, and limits only requests.
      const unprocessed = message.startsWith(statusTable.messageTooLarge.text)
      return new GrpcError(code, message, { authority, unprocessed })
    }
  }
  const detail = `${authority} responded${httpStatus === 0 ? '' : ` with status ${httpStatus}`}: ${text.trim().slice(0, 200)}`
  const fallback = httpStatus === 404 ? Code.Unimplemented : Code.Unknown
  return new GrpcError(BAD_GATEWAY.has(httpStatus) ? Code.Unavailable : fallback, detail, {
    authority,
    isLocal: true,
  })
}

function parsed(text: string): JsonValue | undefined {
  try {
    return JSON.parse(text) as JsonValue
  } catch {
    return undefined // plain text or HTML, which the caller quotes instead
  }
}

function isObject(value: JsonValue | undefined): value is { readonly [name: string]: JsonValue } {
  return typeof value === 'object' && value !== null && !Array.isArray(value)
}
