// The v2 API in a few lines: keys are paths, requests are HTTP, responses are JSON.
import { setTimeout as sleep } from 'node:timers/promises'

const url = `http://${process.env.ENDPOINT ?? 'localhost:2379'}/v2/keys`

/**
 * @typedef {object} Node a key, or a directory of keys
 * @property {string} key
 * @property {string} [value]
 * @property {boolean} [dir]
 * @property {number} [ttl] seconds until it expires
 * @property {Node[]} [nodes] the directory's contents
 * @property {number} createdIndex
 * @property {number} modifiedIndex
 *
 * @typedef {object} KeysResponse
 * @property {string} action `get`, `set`, `create`, `update`, `delete`, `expire`, `compareAndSwap`, `compareAndDelete`
 * @property {Node} node
 * @property {Node} [prevNode] the node before the change
 * @property {number} index the store's index at the time of the response; every change increments it
 *
 * @typedef {Record<string, string | number | boolean>} Parameters such as `{ value: 'blue', ttl: 5 }`
 */

/** A rejected request. Code 100: key not found; 101: compare failed; 105: key already exists. */
export class KeysError extends Error {
  /** @param {{ errorCode: number, message: string, cause: string, index: number }} body */
  constructor({ errorCode, message, cause, index }) {
    super(`${message} (${cause})`)
    this.code = errorCode
    this.index = index
  }
}

/**
 * @param {string} method
 * @param {string} key such as `/config/color`
 * @param {Parameters} [parameters]
 * @returns {Promise<KeysResponse>}
 */
async function request(method, key, parameters = {}) {
  const form = new URLSearchParams(Object.entries(parameters).map(([name, value]) => [name, `${value}`]))
  const isWrite = method === 'PUT' || method === 'POST'
  const response = isWrite
    ? await fetch(url + key, { method, body: form })
    : await fetch(`${url}${key}?${form}`, { method })
  const body = await response.json()
  if (!response.ok) throw new KeysError(body)
  return { ...body, index: Number(response.headers.get('x-etcd-index')) }
}

/** Reads a key or directory. @param {string} key @param {Parameters} [parameters] */
export const get = (key, parameters) => request('GET', key, parameters)
/** Writes a key. @param {string} key @param {Parameters} [parameters] */
export const set = (key, parameters) => request('PUT', key, parameters)
/** Creates an in-order key, named by its index, in a directory. @param {string} key @param {Parameters} [parameters] */
export const add = (key, parameters) => request('POST', key, parameters)
/** Deletes a key. @param {string} key @param {Parameters} [parameters] */
export const remove = (key, parameters) => request('DELETE', key, parameters)

/** Ignores errors with these codes: `await get('/a').catch(unless(100))`. @param {number[]} codes */
export function unless(...codes) {
  return (/** @type {unknown} */ error) => {
    if (!(error instanceof KeysError && codes.includes(error.code))) throw error
  }
}

/**
 * Refreshes a key's TTL, without notifying its watchers, until the signal aborts.
 *
 * @param {string} key
 * @param {{ value: string, ttl: number }} content as the key was written
 * @param {AbortSignal} signal
 * @returns {Promise<boolean>} false if the key has expired, was deleted or has another owner
 */
export async function keepAlive(key, { value, ttl }, signal) {
  for (;;) {
    await sleep((ttl * 1000) / 3, undefined, { signal }).catch(() => undefined)
    if (signal.aborted) return true
    const renewed = await set(key, { ttl, refresh: true, prevValue: value }).catch(unless(100, 101))
    if (!renewed) return signal.aborted
  }
}

/** Whether a change removed the key. @param {KeysResponse} change */
export const isEnd = ({ action }) => ['delete', 'compareAndDelete', 'expire'].includes(action)

/**
 * Yields the changes to a key and to everything below it, in order.
 *
 * The server keeps the last 1000 events. A watch that is further behind fails with code 401, and must read the current
 * state again.
 *
 * @param {string} key
 * @param {number} index of the first change to yield
 * @returns {AsyncGenerator<KeysResponse, never>}
 */
export async function* changes(key, index) {
  for (;;) {
    try {
      const change = await get(key, { wait: true, recursive: true, waitIndex: index })
      index = change.node.modifiedIndex + 1
      yield change
    } catch (error) {
      if (error instanceof KeysError) throw error
      await sleep(200) // The connection broke or timed out. Retrying from the same index misses no change.
    }
  }
}
