import { ApiError, type etcdserverpb, hexId } from '@etcd-ts/api'
import type { Scheduler } from '@etcd-ts/platform'
import { V2Code, type V2Event, eventText } from '@etcd-ts/v2store'
import type { HttpRequest, HttpResponse } from '../http/messages.ts'
import { rejectsRequests } from '../condition.ts'
import { rejectsMethod } from '../http/responses.ts'
import { collectBody } from '../http/whole-body.ts'
import { onBehalfOf } from '../rpc/respond.ts'
import { sendKeyError, setStoreHeaders, whenResolved } from './responses.ts'
import { failing } from './failures.ts'
import { FORM_BYTES_MAX, type Form, FormError, isForm, parseForm } from './form.ts'
import type { V2Gate } from './v2-gate.ts'
import type { V2Check, V2Guard, V2Parts } from './v2-parts.ts'
import { KeyWatches } from './key-watches.ts'
import {
  KEYS_ROOT,
  type KeysRequest,
  insufficientCredentials,
  parseKeysRequest,
  requestError,
} from './keys-request.ts'
import { writeListing } from './listing.ts'
import { V2Reader } from './v2-reader.ts'
import { UniqueTimes } from './wall-time.ts'

const METHODS = ['HEAD', 'GET', 'PUT', 'POST', 'DELETE']
/** The actions whose responses omit the node when `noValueOnSuccess` is set. */
const SHORTENED = ['set', 'create', 'update', 'compareAndSwap']

const NS_PER_SECOND = 1_000_000_000n

export class Keys {
  readonly #parts: V2Parts
  readonly #gate: Pick<V2Gate, 'admitsKeys'>
  readonly #guard: V2Guard
  readonly #clusterId: string
  readonly #watches: KeyWatches
  readonly #times: UniqueTimes

  constructor(parts: V2Parts, gate: Pick<V2Gate, 'admitsKeys'>, guard: V2Guard) {
    this.#parts = parts
    this.#gate = gate
    this.#guard = guard
    this.#clusterId = hexId(parts.cluster.id)
    this.#watches = new KeyWatches(parts)
    this.#times = new UniqueTimes(parts.clock)
  }

  /** @param key the path after `/v2/keys`: empty, or starting with a slash */
  handle(request: HttpRequest, response: HttpResponse, key: string, query: string): void {
    if (rejectsMethod(request, response, METHODS)) return
    this.#parts.activity.countV2(request, key, isWrite(request))
    response.setHeader('X-Etcd-Cluster-Id', this.#clusterId)
    const fail = failing(this.#parts.barrier, response, sendKeyError)
    const onForm = (form: Form): void => {
      const parsed = parseKeysRequest(request.method ?? '', key, form)
      const access = { write: isWrite(request), recursive: parsed.recursive }
      const check: V2Check = () => this.#guard.allowsKeys(request, key, access)
      const recheck: V2Check = () => this.#parts.cluster.v2.uncounted(() => this.#gate.admitsKeys && check())
      this.#ifAllowed(response, check, () => this.#execute(request, response, parsed, recheck))
    }
    readForm(request, response, query, this.#parts.scheduler, onForm, fail)
  }

  #ifAllowed(response: HttpResponse, check: V2Check, serve: () => void): void {
    const fail = failing(this.#parts.barrier, response, sendKeyError)
    const decided = (isAllowed: boolean): void => (isAllowed ? serve() : fail(insufficientCredentials()))
    whenResolved(check(), decided, fail)
  }

  #execute(request: HttpRequest, response: HttpResponse, parsed: KeysRequest, check: V2Check): void {
    const { loop, proposer, selfHealing } = this.#parts
    const fail = failing(this.#parts.barrier, response, sendKeyError)
    if (rejectsRequests(selfHealing.condition) && (isWrite(request) || parsed.quorum || parsed.wait)) {
      // Clients try the next member after a status of 500.
      fail(new ApiError('unhealthy'))
    } else if (isWrite(request)) {
      proposer
        .v2<V2Event>(this.#proposal(request.method ?? '', parsed))
        .then((event) => this.#sendEvent(response, event, parsed.noValueOnSuccess))
        .catch(fail)
    } else if (request.method === 'GET' && parsed.quorum) {
      // etcd sends a quorum read through the log. ReadIndex gives the same guarantee without an fsync.
      loop
        .catchUp()
        .then(() => this.#ifAllowed(response, check, () => this.#sendNode(response, parsed, check)))
        .catch(fail)
    } else if (parsed.wait) {
      this.#watches.serve(request, response, parsed, check)
    } else {
      this.#sendNode(response, parsed, check)
    }
  }

  /** Responds from local state, which it reads again if the response has to wait for memory. @throws V2Error */
  #sendNode(
    response: HttpResponse,
    parsed: KeysRequest,
    check: V2Check,
    reader = new V2Reader(response),
  ): void {
    const { path, recursive, sorted } = parsed
    const { index, text, rest, measure } = this.#parts.cluster.v2.read(path, { recursive, sorted }, KEYS_ROOT)
    const retry = (): void => {
      try {
        this.#ifAllowed(response, check, () => this.#sendNode(response, parsed, check, reader))
      } catch (error) {
        failing(this.#parts.barrier, response, sendKeyError)(error)
      }
    }
    if (!this.#parts.responseBudget.admits(reader, text.length, retry)) return
    setStoreHeaders(response, index, this.#parts.loop)
    if (rest === undefined) response.end(`${text}\n`)
    else writeListing(this.#parts, response, { text, rest, measure })
  }

  #proposal(method: string, parsed: KeysRequest): etcdserverpb.RequestInit {
    const { path, value, isDir, ttl, prevValue, prevIndex, prevExist, refresh } = parsed
    const { recursive, sorted, quorum } = parsed
    return {
      Method: method,
      Path: path,
      Val: value,
      Dir: isDir,
      PrevValue: prevValue,
      PrevIndex: prevIndex,
      PrevExist: prevExist,
      Refresh: refresh,
      Expiration: ttl === undefined ? 0n : this.#expirationNs(ttl),
      Recursive: recursive,
      Sorted: sorted,
      Quorum: quorum,
    }
  }

  /** The log entry stores an int64 of nanoseconds, so a TTL of a few hundred years wraps around, as in etcd. */
  #expirationNs(ttl: bigint): bigint {
    return BigInt.asIntN(64, this.#times.nextNs() + ttl * NS_PER_SECOND)
  }

  #sendEvent(response: HttpResponse, event: V2Event, noValue: boolean): void {
    const { action } = event
    const isCreated = action === 'create' || (action === 'set' && event.prevNode === undefined)
    response.statusCode = isCreated ? 201 : 200
    setStoreHeaders(response, event.index, this.#parts.loop)
    const isShort = noValue && SHORTENED.includes(action)
    response.end(isShort ? `{"action":"${action}"}\n` : `${eventText(event, KEYS_ROOT)}\n`)
  }
}

function isWrite({ method }: HttpRequest): boolean {
  return method !== 'GET' && method !== 'HEAD'
}

/** Passes the request parameters to `onForm`. Errors, including those that `onForm` throws, go to `onFailed`. */
function readForm(
  request: HttpRequest,
  response: HttpResponse,
  query: string,
  scheduler: Scheduler,
  onForm: (form: Form) => void,
  onFailed: (error: unknown) => void,
): void {
  const fail = (error: unknown): void =>
    onFailed(error instanceof FormError ? requestError(V2Code.invalidForm, error.message) : error)
  const parse = (body?: string): void => {
    const task = parseForm(query, body)
    const done = scheduler.runInline(task)
    if (done === undefined)
      scheduler
        .run(
          task,
          onBehalfOf({
            get ended() {
              return response.destroyed
            },
          }),
        )
        .then(onForm)
        .catch(fail)
    else onForm(done.value)
  }
  const attempt = (run: () => void): void => {
    try {
      run()
    } catch (error) {
      fail(error)
    }
  }
  attempt(() => {
    const hasBody = request.method === 'PUT' || request.method === 'POST'
    if (!hasBody || !isForm(request.headers['content-type'] ?? '')) {
      parse()
      return
    }
    collectBody(request, FORM_BYTES_MAX, (body) => {
      attempt(() => {
        if (body === undefined) throw new FormError('http: POST too large')
        parse(body.toString('latin1')) // preserves the raw bytes
      })
    })
  })
}
