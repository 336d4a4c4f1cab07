import {
  ApiError,
  JsonError,
  JsonNumber,
  type JsonValue,
  formatJson,
  hexId,
  parseHexId,
  parseJson,
} from '@etcd-ts/api'
import { type Member } from '@etcd-ts/data-dir'
import type { HttpRequest, HttpResponse } from '../http/messages.ts'
import { ConfigError, parseUrl } from '../../common/config/index.ts'
import { sendError, rejectsMethod } from '../http/responses.ts'
import type { Cluster } from '../../consensus/membership/cluster.ts'
import { type Reconfiguration, internalText } from '../../consensus/membership/reconfiguration.ts'
import type { RaftLoop } from '../../consensus/raft/raft-loop.ts'
import { failing } from './failures.ts'
import { sendJson, sendMessage, collectJson, whenResolved } from './responses.ts'
import type { V2Guard, V2Parts } from './v2-parts.ts'

export interface MembersParts {
  readonly barrier: V2Parts['barrier']
  readonly cluster: Cluster
  readonly loop: Pick<RaftLoop, 'leader'>
  readonly reconfiguration: Pick<Reconfiguration, 'add' | 'remove' | 'update'>
}

const METHODS = ['GET', 'POST', 'DELETE', 'PUT']

export class Members {
  readonly #parts: MembersParts
  readonly #guard: V2Guard
  readonly #clusterId: string

  constructor(parts: MembersParts, guard: V2Guard) {
    this.#parts = parts
    this.#guard = guard
    this.#clusterId = hexId(parts.cluster.id)
  }

  /** @param name the path after `/v2/members/` */
  handle(request: HttpRequest, response: HttpResponse, name: string): void {
    if (rejectsMethod(request, response, METHODS)) return
    const fail = this.#failing(response)
    whenResolved(
      this.#guard.allowsMembers(request, { write: request.method !== 'GET' }),
      (isAllowed) => {
        if (isAllowed) this.#execute(request, response, name)
        else sendMessage(response, 401, 'Insufficient credentials')
      },
      fail,
    )
  }

  #execute(request: HttpRequest, response: HttpResponse, name: string): void {
    response.setHeader('X-Etcd-Cluster-Id', this.#clusterId)
    switch (request.method) {
      case 'GET':
        this.#get(response, name)
        return
      case 'POST':
        collectUrls(request, response, (urls) => this.#add(response, urls), this.#failing(response))
        return
      default:
        this.#change(request, response, name)
    }
  }

  #get(response: HttpResponse, name: string): void {
    const { cluster, loop } = this.#parts
    if (name === '') {
      const members = cluster.members().map(memberJson)
      sendJson(response, 200, `{"members":[${members.join(',')}]}\n`)
    } else if (name === 'leader') {
      const member = cluster.member(loop.leader)
      if (member === undefined) sendMessage(response, 503, 'During election')
      else sendJson(response, 200, `${memberJson(member)}\n`)
    } else {
      sendMessage(response, 404, 'Not found')
    }
  }

  #add(response: HttpResponse, urls: readonly string[]): void {
    this.#parts.reconfiguration
      .add(urls, false)
      .then(({ member }) => sendJson(response, 201, `${memberJson(member)}\n`))
      .catch(this.#failing(response))
  }

  #change(request: HttpRequest, response: HttpResponse, name: string): void {
    if (name === '') {
      sendError(response, 405, 'Method Not Allowed')
      return
    }
    const id = parseHexId(name)
    if (id === undefined) {
      sendMessage(response, 404, `No such member: ${name}`)
      return
    }
    const { reconfiguration } = this.#parts
    if (request.method === 'DELETE') this.#sendChangeResult(response, id, reconfiguration.remove(id), true)
    else {
      collectUrls(
        request,
        response,
        (urls) => this.#sendChangeResult(response, id, reconfiguration.update(id, urls), false),
        this.#failing(response),
      )
    }
  }

  #sendChangeResult(response: HttpResponse, id: bigint, change: Promise<unknown>, isRemoval: boolean): void {
    change
      .then(
        () => {
          response.statusCode = 204
          response.end()
        },
        (error: unknown) => {
          const isRemoved = this.#parts.cluster.isRemoved(id)
          if (!(error instanceof ApiError) || error.reason !== 'memberNotFound') throw error
          if (!isRemoved) sendMessage(response, 404, `No such member: ${hexId(id)}`)
          else if (isRemoval) sendMessage(response, 410, `Member permanently removed: ${hexId(id)}`)
          else sendFailure(response, undefined)
        },
      )
      .catch(this.#failing(response))
  }

  #failing(response: HttpResponse): (error: unknown) => void {
    return failing(this.#parts.barrier, response, sendFailure)
  }
}

/** As in etcd, only conflicts report their cause. Every other failure is a bare 500. */
function sendFailure(response: HttpResponse, error: unknown): void {
  const isConflict =
    error instanceof ApiError && (error.reason === 'peerUrlExist' || error.reason === 'memberExist')
  if (isConflict) sendMessage(response, 409, internalText(error))
  else sendMessage(response, 500, 'Internal Server Error')
}

function memberJson({ id, name, peerUrls, clientUrls }: Member): string {
  const urls = `"peerURLs":${formatJson([...peerUrls])},"clientURLs":${formatJson([...clientUrls])}`
  return `{"id":"${hexId(id)}","name":${formatJson(name)},${urls}}`
}

/** Passes the peer URLs in a request body to `onUrls`. Responds with 400 or 415 if the body is invalid. */
function collectUrls(
  request: HttpRequest,
  response: HttpResponse,
  onUrls: (urls: readonly string[]) => void,
  onFailed: (error: unknown) => void,
): void {
  const onText = (text: string): void => {
    let urls: readonly string[]
    try {
      urls = parseUrls(text)
    } catch (error) {
      if (!(error instanceof JsonError || error instanceof ConfigError)) throw error
      sendMessage(response, 400, error.message)
      return
    }
    onUrls(urls)
  }
  collectJson(request, response, onText, onFailed)
}

/** Parses `{"peerURLs":[..]}` (in any case) and sorts the URLs. @throws JsonError, ConfigError with etcd's text */
export function parseUrls(text: string): readonly string[] {
  const json = parseJson(text)
  const target = 'Go value of type struct { PeerURLs []string "json:\\"peerURLs\\"" }'
  if (typeof json !== 'object' || Array.isArray(json) || json instanceof JsonNumber)
    throwTypeError(json, target)
  const given = Object.entries(json ?? {}).findLast(([name]) => name.toLowerCase() === 'peerurls')?.[1]
  const list = given ?? []
  if (!Array.isArray(list)) throwTypeError(list, 'Go struct field .peerURLs of type []string')
  const urls = list.map((url) => {
    if (url === null) return ''
    return typeof url === 'string' ? url : throwTypeError(url, 'Go struct field .peerURLs of type string')
  })
  if (urls.length === 0) throw new ConfigError('no valid URLs given')
  return urls.map((url) => parseUrl(url).text).sort()
}

function throwTypeError(value: JsonValue, target: string): never {
  let is: string = typeof value
  if (value instanceof JsonNumber) is = 'number'
  else if (Array.isArray(value)) is = 'array'
  else if (is === 'boolean') is = 'bool'
  throw new JsonError(`json: cannot unmarshal ${is} into ${target}`)
}
