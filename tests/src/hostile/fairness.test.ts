// A connection with many writes in flight does not hold up another one. The delay is counted in revisions, not in time.
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { test } from 'node:test'
import { freeAfter } from '@etcd-ts/testkit'
import { OPENING } from '../common/http2-frames.ts'
import { Connections, whole } from './holders.ts'
import { plainVisit } from './plans.ts'
import { isHttp2, scriptOf } from './protocols.ts'
import { type Route, routesOf } from './routes.ts'
import { Target } from './target.ts'

const IN_FLIGHT = 1500
/** Several turns of a connection. Without fair admission, all its writes go first. */
const AHEAD_MAX = IN_FLIGHT / 3

/** A WebSocket carries only one put. */
const puts = routesOf.client.filter(({ path, protocol }) => /\/put$/i.test(path) && protocol !== 'WebSocket')

/** @returns how many of `IN_FLIGHT` writes to `route` are applied before the put that another connection sends next */
async function writesAhead({ server }: Target, connections: Connections, route: Route): Promise<number> {
  const bystander = connections.socket()
  const twoPuts = scriptOf(
    plainVisit(
      puts.find(({ protocol }) => protocol === 'HTTP/1.1')!,
      2,
    ),
  )
  let responses = ''
  bystander.on('data', (chunk: Buffer) => (responses += chunk.toString())).write(twoPuts.opening)
  await once(bystander, 'data')

  // This connection is the last to be active, so the member reads it first.
  const flood = connections.socket().resume()
  const opening = isHttp2(route.protocol) ? OPENING : Buffer.alloc(0)
  const writes = whole(scriptOf(plainVisit(route, IN_FLIGHT))).subarray(opening.length)
  flood.write(opening)
  await once(flood, opening.length > 0 ? 'data' : 'connect')

  // The member finds both inputs waiting, however the machine schedules the two processes.
  server.pause()
  flood.write(writes)
  await new Promise((resolve) => bystander.write(Buffer.concat([twoPuts.head, twoPuts.body]), resolve))
  server.resume()
  await once(bystander, 'close')

  const [before, after] = [...responses.matchAll(/"revision":"(\d+)"/g)].map((match) => Number(match[1]))
  assert.ok(before !== undefined && after !== undefined, `a put has failed:\n${responses}`)
  return after - before - 1
}

void test('a put overtakes most writes that another connection has in flight', async (t) => {
  const target = await Target.start(t, { keys: 100 })
  await target.recordGauges()
  const connections = new Connections(target.addresses.client.port)
  freeAfter(t, () => connections.close())
  for (const route of puts) {
    const ahead = await writesAhead(target, connections, route)
    assert.ok(ahead <= AHEAD_MAX, `${ahead} of ${IN_FLIGHT} writes over ${route.protocol} went first`)
    connections.close()
    await target.checkGauges()
  }
  await target.checkAndStop()
})
