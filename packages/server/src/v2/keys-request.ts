import { V2Code, V2Error } from '@etcd-ts/v2store'
import type { Form } from './form.ts'

/** The parameters of a request for `/v2/keys`. */
export interface KeysRequest {
  /** The path in the store: `/1` and the key. */
  readonly path: string
  readonly value: string
  readonly isDir: boolean
  /** Seconds, or undefined for a node that stays. */
  readonly ttl: bigint | undefined
  /** Empty: any. */
  readonly prevValue: string
  /** 0n: any. */
  readonly prevIndex: bigint
  readonly prevExist: boolean | undefined
  readonly refresh: boolean | undefined
  readonly noValueOnSuccess: boolean
  readonly recursive: boolean
  readonly sorted: boolean
  readonly quorum: boolean
  readonly wait: boolean
  /** 0 for events from now on; infinite for an index that cannot be reached. */
  readonly waitIndex: number
  readonly stream: boolean
}

/** The folder of users' keys in the store. */
export const KEYS_ROOT = '/1'

const TRUE = ['1', 't', 'T', 'true', 'TRUE', 'True']
const FALSE = ['0', 'f', 'F', 'false', 'FALSE', 'False']
const UINT64_MAX = 2n ** 64n - 1n

/**
 * Reads the parameters of a request.
 *
 * @param key what follows `/v2/keys` in its path: empty, or a slash and more
 * @throws V2Error with the index 0 for the first invalid parameter, in etcd's order
 */
export function parseKeysRequest(method: string, key: string, form: Form): KeysRequest {
  const path = KEYS_ROOT + (key.endsWith('/') ? key.slice(0, -1) : key)
  if (form.size === 0) return plainRequest(path)
  const prevIndex = numberOf(form, 'prevIndex', V2Code.indexNotANumber) ?? 0n
  const waitIndex = numberOf(form, 'waitIndex', V2Code.indexNotANumber) ?? 0n
  const recursive = flagOf(form, 'recursive')
  const sorted = flagOf(form, 'sorted')
  const wait = flagOf(form, 'wait')
  const isDir = flagOf(form, 'dir')
  const quorum = flagOf(form, 'quorum')
  const stream = flagOf(form, 'stream')
  if (wait && method !== 'GET')
    throw requestError(V2Code.invalidField, '"wait" can only be used with GET requests')
  const prevValue = form.get('prevValue') ?? ''
  if (prevValue === '' && form.has('prevValue'))
    throw requestError(V2Code.prevValueRequired, '"prevValue" cannot be empty')
  const noValueOnSuccess = flagOf(form, 'noValueOnSuccess')
  const ttl = form.get('ttl') ? numberOf(form, 'ttl', V2Code.ttlNotANumber) : undefined
  const prevExist = choiceOf(form, 'prevExist')
  const refresh = choiceOf(form, 'refresh')
  const value = form.get('value') ?? ''
  if (refresh === true && value !== '')
    throw requestError(V2Code.refreshValue, 'A value was provided on a refresh')
  if (refresh === true && ttl === undefined) throw requestError(V2Code.refreshTtlRequired, 'No TTL value set')
  return {
    path,
    value,
    isDir,
    ttl,
    prevValue,
    prevIndex,
    prevExist,
    refresh,
    noValueOnSuccess,
    recursive,
    sorted,
    quorum,
    wait,
    waitIndex: waitIndex > BigInt(Number.MAX_SAFE_INTEGER) ? Infinity : Number(waitIndex),
    stream,
  }
}

/** A request without parameters. A literal, because spreading so many fields would take a tenth of the time of a GET. */
function plainRequest(path: string): KeysRequest {
  return {
    path,
    value: '',
    isDir: false,
    ttl: undefined,
    prevValue: '',
    prevIndex: 0n,
    prevExist: undefined,
    refresh: undefined,
    noValueOnSuccess: false,
    recursive: false,
    sorted: false,
    quorum: false,
    wait: false,
    waitIndex: 0,
    stream: false,
  }
}

/** An error of the request itself, which has not reached the store. */
export function requestError(code: number, cause: string): V2Error {
  return new V2Error(code, cause, 0)
}

/** An unsigned number of 64 bits, or undefined when it is not given. */
function numberOf(form: Form, name: string, code: number): bigint | undefined {
  const text = form.get(name)
  if (text === undefined) return undefined
  const digits = text.replace(/^0+(?=.)/, '')
  const number = /^\d{1,20}$/.test(digits) ? BigInt(digits) : UINT64_MAX + 1n
  if (number > UINT64_MAX) throw requestError(code, `invalid value for "${name}"`)
  return number
}

function flagOf(form: Form, name: string): boolean {
  const text = form.get(name)
  if (text === undefined) return false
  return booleanOf(text, `invalid value for "${name}"`)
}

/** A boolean whose absence means something. */
function choiceOf(form: Form, name: string): boolean | undefined {
  const text = form.get(name)
  return text === undefined ? undefined : booleanOf(text, `invalid value for ${name}`)
}

function booleanOf(text: string, problem: string): boolean {
  if (TRUE.includes(text)) return true
  if (FALSE.includes(text)) return false
  throw requestError(V2Code.invalidField, problem)
}
