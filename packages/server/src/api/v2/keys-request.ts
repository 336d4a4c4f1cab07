import { V2Code, V2Error } from '@etcd-ts/v2store'
import type { Form } from './form.ts'

export interface KeysRequest {
  /** The path in the store: the key prefixed with `/1`. */
  readonly path: string
  readonly value: string
  readonly isDir: boolean
  /** In seconds; undefined if the node does not expire. */
  readonly ttl: bigint | undefined
  /** Empty means no condition. */
  readonly prevValue: string
  /** 0n means no condition. */
  readonly prevIndex: bigint
  readonly prevExist: boolean | undefined
  readonly refresh: boolean | undefined
  readonly noValueOnSuccess: boolean
  readonly recursive: boolean
  readonly sorted: boolean
  readonly quorum: boolean
  readonly wait: boolean
  /** 0 watches future events only. Infinity stands for an index above 2^53, which is never reached. */
  readonly waitIndex: number
  readonly stream: boolean
}

/** The store directory that holds client keys. */
export const KEYS_ROOT = '/1'

const TRUE = ['1', 't', 'T', 'true', 'TRUE', 'True']
const FALSE = ['0', 'f', 'F', 'false', 'FALSE', 'False']
const UINT64_MAX = 2n ** 64n - 1n

/**
 * Parses and validates the parameters of a request.
 *
 * @param key the path after `/v2/keys`: empty, or starting with a slash
 * @throws V2Error with index 0 for the first invalid parameter, in etcd's order of checks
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

/** Written as a literal, because spreading this many fields would take a tenth of a GET's time. */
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

/** An error raised before the request reached the store, and which therefore has index 0. */
export function requestError(code: number, cause: string): V2Error {
  return new V2Error(code, cause, 0)
}

/** Parses a uint64; undefined if the parameter is absent. */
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

/** Parses a boolean for which absent differs from false. */
function choiceOf(form: Form, name: string): boolean | undefined {
  const text = form.get(name)
  return text === undefined ? undefined : booleanOf(text, `invalid value for ${name}`)
}

function booleanOf(text: string, problem: string): boolean {
  if (TRUE.includes(text)) return true
  if (FALSE.includes(text)) return false
  throw requestError(V2Code.invalidField, problem)
}

export function insufficientCredentials(): V2Error {
  return requestError(V2Code.unauthorized, 'Insufficient credentials')
}
