// Random v2 API requests about users, roles and permissions, sent to our server and to etcd, which takes about 50 ms
// per password check.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import {
  SeededRandom,
  ServerProcess,
  count,
  ourServer,
  realServer,
  seeds,
  skipWithout,
  tier,
  underSeed,
} from '@etcd-ts/testkit'
import { type V2Answer, V2Client } from './v2-client.ts'
import { V2Generator, type V2Request } from './v2-requests.ts'

const operations = count({ ci: 300, local: 300 })
const tried = seeds({ ci: 2, local: 2 })

const JSON_TYPE = 'application/json'
const USERS = ['alice', 'bob', 'root', 'nobody']
const ROLES = ['reader', 'writer', 'guest', 'root', 'none']
const PATHS = ['/*', '/a/*', '/a', '/dir/*', '/b', '/a*', '*', 'a', '/_hidden/*', '']

class AuthGenerator {
  readonly #keys: V2Generator

  constructor(seed: number) {
    this.#keys = new V2Generator(new SeededRandom(seed))
  }

  next(): V2Request {
    const keys = this.#keys
    const asked = keys.chance(2) ? keys.next() : this.#ofAuth()
    const authorization = this.#authorization()
    return { ...asked, ...(authorization !== undefined && { authorization }) }
  }

  #authorization(): string | undefined {
    const keys = this.#keys
    const basic = (text: string): string => `Basic ${Buffer.from(text).toString('base64')}`
    switch (keys.integer(8)) {
      case 0:
      case 1:
      case 2:
        return undefined
      case 3:
      case 4:
        return basic('root:pw')
      case 5:
        return basic(`${keys.pick(USERS)}:pw`)
      case 6:
        return basic(`${keys.pick(USERS)}:wrong`)
      default:
        return keys.pick(['Basic', 'Basic !', 'Bearer x', basic('root'), `basic ${btoa('root:pw')}`, ' '])
    }
  }

  #ofAuth(): V2Request {
    const keys = this.#keys
    const method = keys.pick(['GET', 'GET', 'PUT', 'PUT', 'PUT', 'DELETE', 'POST', 'HEAD'])
    switch (keys.integer(10)) {
      case 0:
        return { method, path: '/v2/auth/enable' }
      case 1:
        return {
          method: 'GET',
          path: keys.pick([
            '/v2/auth/users',
            '/v2/auth/users/',
            '/v2/auth/roles',
            '/v2/auth/roles/',
            '/v2/auth/x',
            '/v2/auth',
          ]),
        }
      case 2:
        return { method, path: keys.pick(['/v2/members/1234', '/v2/machines', '/v2/stats/store']) }
      case 3:
      case 4:
      case 5:
      case 6: {
        const user = keys.pick(USERS)
        return this.#withJson(method, `/v2/auth/users/${user}`, {
          user: keys.chance(12) ? 'other' : user,
          ...(keys.chance(3) && { password: keys.pick(['pw', 'pw', 'other', '']) }),
          ...(keys.chance(4) && { roles: [keys.pick(ROLES)] }),
          ...(keys.chance(3) && { grant: [keys.pick(ROLES), ...(keys.chance(4) ? [keys.pick(ROLES)] : [])] }),
          ...(keys.chance(4) && { revoke: [keys.pick(ROLES)] }),
        })
      }
      default: {
        const role = keys.pick(ROLES)
        return this.#withJson(method, `/v2/auth/roles/${role}`, {
          role: keys.chance(12) ? 'other' : role,
          ...(keys.chance(3) && { permissions: this.#permissions() }),
          ...(keys.chance(3) && { grant: this.#change() }),
          ...(keys.chance(4) && { revoke: this.#change() }),
        })
      }
    }
  }

  /** Never an empty path: etcd keeps and shows it as a part of the role. */
  #change(): object {
    const path = this.#keys.pick(PATHS)
    return { kv: this.#keys.pick([{ read: [path] }, { write: [path] }, { read: [path], write: [path] }]) }
  }

  #permissions(): object {
    const keys = this.#keys
    const some = (): string[] | null => (keys.chance(3) ? null : [keys.pick(PATHS)])
    return { kv: { read: some(), write: some() } }
  }

  #withJson(method: string, path: string, json: object): V2Request {
    if (method !== 'PUT') return { method, path }
    const keys = this.#keys
    const text = keys.chance(20)
      ? keys.pick(['', '{', '[]', '{"user":1}', '{"role":{}}'])
      : JSON.stringify(json)
    return { method, path, body: [text, keys.chance(20) ? 'text/plain' : JSON_TYPE] }
  }
}

function comparable({ status, headers, body }: V2Answer): object {
  return {
    status,
    type: headers['content-type'],
    index: headers['x-etcd-index'],
    clusterId: headers['x-etcd-cluster-id'] !== undefined,
    body: comparableBody(body),
  }
}

function comparableBody(body: string): string {
  const text = body.replace(/"expiration":"[^"]*"/g, '"expiration":"..."').replace(/"ttl":\d{3,}/g, '"ttl":0')
  // The number of look-ups of users and roles may differ between servers.
  if (text.startsWith('{"getsSuccess"')) return 'statistics'
  // Ports differ.
  if (text.startsWith('http://')) return 'URLs'
  if (!text.includes('"nodes":[')) return text
  const sorted = (value: unknown): unknown => {
    if (Array.isArray(value)) return value.map((item) => JSON.stringify(sorted(item))).toSorted()
    if (typeof value !== 'object' || value === null) return value
    return Object.fromEntries(Object.entries(value).map(([name, member]) => [name, sorted(member)]))
  }
  return JSON.stringify(sorted(JSON.parse(text)))
}

const real = realServer()
for (const seed of tried) {
  const length = Math.ceil(operations / tried.length)
  void test(
    `v2 auth: ${length} random requests get the answers of real etcd, seed ${seed}`,
    { skip: skipWithout(real, 'real etcd') ?? false, ...tier('long', seed !== tried[0]) },
    async (t) => {
      const clients = await Promise.all(
        [ourServer(), real!].map(async (program) => {
          const server = await ServerProcess.start(t, { program, flags: ['--enable-v2'] })
          return new V2Client(t, server.clientUrl)
        }),
      )
      const generator = new AuthGenerator(seed)
      const ask = async (asked: V2Request, where: string): Promise<void> => {
        const [first, second] = await Promise.all(
          clients.map((client) => client.ask(asked).then(comparable, String)),
        )
        assert.deepEqual(first, second, `seed ${seed}, request ${where}: ${JSON.stringify(asked)}`)
      }
      const root = JSON.stringify({ user: 'root', password: 'pw' })
      await ask({ method: 'PUT', path: '/v2/auth/users/root', body: [root, JSON_TYPE] }, 'for root')
      await underSeed(seed, async () => {
        for (let i = 0; i < length; i++) await ask(generator.next(), String(i))
      })
    },
  )
}
