// JSON gateway streams: the responses must be the same over HTTP and WebSocket, and the same as etcd's.
import assert from 'node:assert/strict'
import { type TestContext, describe, test } from 'node:test'
import {
  HttpClient,
  ServerProcess,
  type ServerProgram,
  eventually,
  freeAfter,
  ourServer,
} from '@etcd-ts/testkit'
import { oracle, skipWithoutOracle } from '../common/oracle.ts'
import { GatewayStream, comparable } from './gateway-client.ts'

const SOON_MS = 120_000

const base64 = (text: string): string => Buffer.from(text).toString('base64')
const json = (value: unknown): string => JSON.stringify(value)

const created = (watchId?: string): object => ({ ...(watchId && { watch_id: watchId }), created: true })
const watchOf = (key: string): string => json({ create_request: { key: base64(key) } })

/** A server that is called by HTTP and by WebSocket. */
class World {
  readonly t: TestContext
  readonly url: string
  readonly http: HttpClient

  private constructor(t: TestContext, url: string) {
    this.t = t
    this.url = url
    this.http = new HttpClient(url)
    freeAfter(t, () => this.http.close())
  }

  static async start(t: TestContext, program: ServerProgram): Promise<World> {
    const server = await ServerProcess.start(t, { program })
    return new World(t, `http://127.0.0.1:${server.clientPort}`)
  }

  async post(path: string, request: unknown): Promise<Record<string, unknown>> {
    const { body } = await this.http.post(path, json(request))
    return comparable(body) as Record<string, unknown>
  }

  async put(key: string, value: string): Promise<void> {
    await this.post('/v3/kv/put', { key: base64(key), value: base64(value) })
  }

  async keys(): Promise<string[]> {
    const request = { key: base64('\0'), range_end: base64('\0'), keys_only: true }
    const { kvs = [] } = (await this.post('/v3/kv/range', request)) as { kvs?: { key: string }[] }
    return kvs.map(({ key }) => Buffer.from(key, 'base64').toString())
  }

  async watchers(): Promise<number> {
    const { body } = await this.http.get('/metrics')
    return Number(/^etcd_debugging_mvcc_watcher_total (\d+)$/m.exec(body)?.[1] ?? NaN)
  }

  /** Opens a stream and sends all `requests`. */
  stream(how: 'HTTP' | 'WebSocket', path: string, ...requests: string[]): GatewayStream {
    if (how === 'HTTP') return GatewayStream.http(this.t, this.url, path, requests.join('\n'))
    const stream = GatewayStream.webSocket(this.t, this.url, path)
    for (const request of requests) stream.send(request)
    return stream
  }
}

/** Results without headers, whose revisions depend on the tests before. */
function results(stream: GatewayStream): unknown[] {
  return stream.told.map((line) => {
    const { result } = line as { result?: { header?: unknown } }
    if (result === undefined) return line
    const { header, ...rest } = result
    assert.ok(header !== undefined)
    return rest
  })
}

/** The kinds and keys of all events so far, and the number of confirmed watchers. */
function events(stream: GatewayStream): string[] {
  return results(stream).flatMap((result) => {
    const told = result as { events?: { type?: string; kv: { key: string; value?: string } }[] }
    return (told.events ?? []).map(({ type = 'PUT', kv }) => {
      return `${type} ${Buffer.from(kv.key, 'base64').toString()}=${Buffer.from(kv.value ?? '', 'base64').toString()}`
    })
  })
}

const ours = ourServer()
for (const program of [ours, oracle]) {
  const skip = program === oracle && skipWithoutOracle
  void describe(`streams of the JSON gateway of ${program.title}`, { skip }, () => {
    void test('answer the same', async (t) => {
      const world = await World.start(t, program)
      for (const how of ['HTTP', 'WebSocket'] as const) {
        const stream = world.stream(how, '/v3/watch', watchOf('a'), watchOf('b'), watchOf('a'))
        await stream.count(3)
        assert.deepEqual(results(stream), [created(), created('1'), created('2')])
        // Over HTTP the request body has ended, but the response continues.
        await world.put('b', 'x')
        await world.post('/v3/kv/deleterange', { key: base64('b') })
        await eventually('events', SOON_MS, () => Promise.resolve(events(stream).length === 2 || undefined))
        assert.deepEqual(events(stream), ['PUT b=x', 'DELETE b='])
        await eventually('watchers', SOON_MS, async () => (await world.watchers()) === 3 || undefined)
        stream.leave()
        await eventually('no watchers', SOON_MS, async () => (await world.watchers()) === 0 || undefined)
      }

      // etcd leaves such a stream open, without a response.
      if (program === ours) {
        const refused = world.stream('HTTP', '/v3/watch', json({ create_request: { key: 5 } }))
        await refused.ended
        assert.equal((refused.told[0] as { code: number }).code, 2)
      }

      // Requests that precede a malformed one are still served.
      for (const how of ['HTTP', 'WebSocket'] as const) {
        const cut = world.stream(how, '/v3/watch', watchOf('a'), '{bad', watchOf('a'))
        await cut.count(1)
        await world.put('a', how)
        await eventually('an event', SOON_MS, () => Promise.resolve(events(cut).length === 1 || undefined))
        assert.deepEqual(results(cut).slice(0, 1), [created()])
        cut.leave()
      }

      const cancelled = world.stream('WebSocket', '/v3/watch', watchOf('a'))
      await cancelled.count(1)
      cancelled.send(json({ cancel_request: { watch_id: 0 } }))
      await cancelled.count(2)
      cancelled.send(json({ create_request: { key: base64('a'), watch_id: 7 } }))
      await cancelled.count(3)
      cancelled.send(json({ progress_request: {} }))
      await cancelled.count(4)
      cancelled.send(json({ create_request: { key: base64('b'), range_end: base64('a') } }))
      await cancelled.count(5)
      assert.deepEqual(results(cancelled), [
        created(),
        { canceled: true },
        created('7'),
        { watch_id: '-1' },
        {
          watch_id: '-1',
          created: true,
          canceled: true,
          cancel_reason: 'mvcc: watcher range is empty',
        },
      ])

      await world.post('/v3/lease/grant', { ID: 9, TTL: 100 })
      for (const how of ['HTTP', 'WebSocket'] as const) {
        const renewals = ['{"ID":5}', '{"ID":"9"}']
        const renewed = world.stream(how, '/v3/lease/keepalive', ...renewals)
        await renewed.count(2)
        assert.deepEqual(results(renewed), [{ ID: '5' }, { ID: '9', TTL: '100' }])
        if (how === 'HTTP') await renewed.ended
        renewed.leave()
        const cut = world.stream(how, '/v3/lease/keepalive', '{"ID":9}', 'nonsense', '{"ID":9}')
        await cut.ended
        assert.deepEqual(results(cut), [{ ID: '9', TTL: '100' }])
      }
    })

    void test('observe leaders and hold locks', async (t) => {
      const world = await World.start(t, program)
      await world.post('/v3/lease/grant', { ID: 9, TTL: 100 })
      await world.post('/v3/lease/grant', { ID: 10, TTL: 100 })
      const name = base64('n')
      // Over a WebSocket, etcd serves only the methods whose requests are a stream.
      const transports = program === ours ? (['HTTP', 'WebSocket'] as const) : (['HTTP'] as const)

      const observers = transports.map((how) => world.stream(how, '/v3/election/observe', json({ name })))
      await eventually(
        'observers',
        SOON_MS,
        async () => (await world.watchers()) === observers.length || undefined,
      )
      const answer = await world.post('/v3/election/campaign', { name, lease: 9, value: base64('v') })
      const { leader } = answer as { leader: Record<string, string> }
      assert.deepEqual(leader, { name, key: base64('n/9'), rev: '2', lease: '9' })
      for (const observer of observers) await observer.count(1)
      await world.post('/v3/election/proclaim', { leader, value: base64('w') })
      for (const observer of observers) {
        await observer.count(2)
        const kv = { key: base64('n/9'), create_revision: '2', lease: '9' }
        assert.deepEqual(observer.told, [
          {
            result: {
              header: { revision: '2' },
              kv: { ...kv, mod_revision: '2', version: '1', value: base64('v') },
            },
          },
          {
            result: {
              header: { revision: '3' },
              kv: { ...kv, mod_revision: '3', version: '2', value: base64('w') },
            },
          },
        ])
        observer.leave()
      }
      assert.deepEqual(await world.post('/v3/election/leader', { name: base64('m') }), {
        ...(program === ours && { error: 'election: no leader' }),
        code: 2,
        message: 'election: no leader',
      })
      await world.post('/v3/election/resign', { leader })
      assert.deepEqual(await world.keys(), [])

      const { key } = await world.post('/v3/lock/lock', { name, lease: 9 })
      assert.equal(key, base64('n/9'))
      for (const how of transports) {
        const waiter = world.stream(how, '/v3/lock/lock', json({ name, lease: 10 }))
        await eventually('its key', SOON_MS, async () => (await world.keys()).includes('n/a') || undefined)
        waiter.leave()
        await eventually('no key', SOON_MS, async () => !(await world.keys()).includes('n/a') || undefined)
      }
      const next = world.stream('HTTP', '/v3/lock/lock', json({ name, lease: 10 }))
      await eventually('its key', SOON_MS, async () => (await world.keys()).includes('n/a') || undefined)
      await world.post('/v3/lock/unlock', { key })
      await next.ended
      assert.equal((next.told[0] as { key: string }).key, base64('n/a'))
    })
  })
}
