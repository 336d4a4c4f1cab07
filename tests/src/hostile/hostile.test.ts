// Nothing that a client sends stops a member, or stays in it. The requests are generated from the tables of routes.
import { execFileSync } from 'node:child_process'
import { constants, openSync } from 'node:fs'
import { Socket } from 'node:net'
import { join } from 'node:path'
import { type TestContext, type TestOptions, test } from 'node:test'
import {
  SeededRandom,
  freeAfter,
  inCi,
  isScaled,
  makeTempDir,
  ourServer,
  seeds,
  tier,
  underSeed,
} from '@etcd-ts/testkit'
import { nameless } from '../common/certificates.ts'
import { startProxy } from '../common/proxies.ts'
import { checkGauges, scrape } from './gauges.ts'
import { NAME } from './messages.ts'
import { type Header, tokenHeaders } from './odd-values.ts'
import {
  abandonedVisits,
  extremeVisits,
  oddHeaderVisits,
  plainVisit,
  randomVisit,
  shuffled,
} from './plans.ts'
import { type Route, gatewayRoutes, grpcRoutes, routesOf } from './routes.ts'
import { Target } from './target.ts'
import { sendVisits } from './traffic.ts'
import type { Visit } from './visit.ts'

const WIDTH = 100
const OVERLAPPING_CALLS = 300
/** The share of the visits that this run sends. */
const SHARE = isScaled ? 1 : inCi ? 0.5 : 0.25

function seeded(
  title: string,
  run: (t: TestContext, random: SeededRandom) => Promise<void>,
  options: TestOptions = {},
): void {
  for (const seed of seeds({ ci: 1, local: 1 }))
    void test(`${title} (seed ${seed})`, options, (t) =>
      underSeed(seed, () => run(t, new SeededRandom(seed))),
    )
}

/** A random `share` of all kinds of visits to `routes`. */
function mixOf(routes: readonly Route[], random: SeededRandom, share: number): Visit[] {
  const sample = (all: readonly Visit[], part: number): Visit[] =>
    shuffled(all, random).slice(0, Math.ceil(all.length * part * SHARE))
  const rude = [
    ...sample(oddHeaderVisits(routes, random), share),
    ...sample(abandonedVisits(routes, random), share / 3),
    ...sample(
      routes.map((route) => randomVisit(route, random)),
      share,
    ),
  ]
  // Extreme values go first, while the member has no abandoned work that would delay their responses.
  return [...sample(extremeVisits(routes), share), ...shuffled(rude, random)]
}

/** Mostly root's token; otherwise none, or an ordinary user's, which is revoked before or during the call. */
function credentialsOf({ admin, userTokens }: Target, random: SeededRandom): () => Header[] {
  return () => {
    const token = random.weighted([
      [6, admin.token],
      [2, userTokens.at(-1)],
      [1, userTokens.at(-2)],
      [1, undefined],
    ])
    return token === undefined
      ? []
      : [(random.chance(0.8) ? tokenHeaders[0]! : random.pick(tokenHeaders))(token)]
  }
}

async function visitListeners(target: Target, random: SeededRandom, share: number): Promise<void> {
  await target.recordGauges()
  for (const listener of ['client', 'peer', 'metrics'] as const) {
    await sendVisits(mixOf(routesOf[listener], random, listener === 'client' ? share : share / 3), {
      address: target.addresses[listener],
      width: WIDTH,
      credentials: listener === 'peer' ? () => target.peerHeaders : credentialsOf(target, random.fork()),
      repair: () => target.repair(),
    })
  }
  await target.checkAndStop()
}

seeded('a member outlives hostile clients on all its listeners', async (t, random) => {
  await visitListeners(await Target.start(t, {}), random, 1)
})

seeded('a member with authentication outlives hostile clients', async (t, random) => {
  const flags = [`--audit-file=${join(makeTempDir(t, 'audit'), 'audit.json')}`]
  await visitListeners(await Target.start(t, { hasAuth: true, flags }), random, 0.2)
})

seeded('a member with TLS and JWT outlives hostile clients', async (t, random) => {
  const flags = [`--auth-token=jwt,sign-method=HS256,priv-key=${nameless.keyFile},ttl=1h`]
  await visitListeners(await Target.start(t, { hasTls: true, hasAuth: true, flags }), random, 0.1)
})

seeded(
  'a follower outlives hostile clients',
  async (t, random) => {
    await visitListeners(await Target.start(t, { isFollower: true }), random, 1)
  },
  tier('long'),
)

seeded(
  'a member outlives many overlapping calls of every method',
  async (t, random) => {
    // Enough keys that long reads take many time slices.
    const target = await Target.start(t, { keys: 20_000 })
    await target.recordGauges()
    const traffic = { address: target.addresses.client, repair: () => target.repair() }
    const overlapping = grpcRoutes.map((route) => plainVisit(route, OVERLAPPING_CALLS))
    await target.writeDuring(sendVisits(shuffled(overlapping, random), { ...traffic, width: 2 }))
    const pipelined = gatewayRoutes.map((route) => plainVisit(route, 10))
    await sendVisits(shuffled(pipelined, random), { ...traffic, width: WIDTH })
    await target.checkAndStop()
  },
  tier('long'),
)

seeded(
  'a member whose log and audit log go to an unread pipe outlives hostile clients',
  async (t, random) => {
    const pipe = join(makeTempDir(t, 'audit'), 'pipe')
    execFileSync('mkfifo', [pipe])
    const fd = openSync(pipe, constants.O_RDWR | constants.O_NONBLOCK)
    const reader = new Socket({ fd, writable: false }).resume()
    freeAfter(t, () => void reader.destroy())
    const target = await Target.start(t, { flags: [`--audit-file=${pipe}`, `--log-outputs=stderr,${pipe}`] })
    reader.pause()
    await target.recordGauges()
    // Without writes, an alarm could not be disarmed.
    const routes = routesOf.client.filter(({ path }) => !/alarm/i.test(path))
    const fillers = routes.map((route) => plainVisit(route, 10)).filter(({ path }) => /put/i.test(path))
    const visits = [...Array.from({ length: 30 }, () => fillers).flat(), ...mixOf(routes, random, 0.1)]
    await sendVisits(shuffled(visits, random), { address: target.addresses.client, width: WIDTH })
    await target.checkAndStop({ acceptsWrites: false })
  },
)

async function startProxyOf(t: TestContext, { server }: Target, kind: string, ...flags: string[]) {
  const { address, stop } = await startProxy(t, ourServer(), [
    kind,
    'start',
    `--endpoints=${server.endpoint}`,
    ...flags,
  ])
  return { address: { port: Number(address.split(':')[1]) }, stop }
}

seeded('the gRPC proxy and its member outlive hostile clients', async (t, random) => {
  const target = await Target.start(t, {})
  await target.recordGauges()
  const { address, stop } = await startProxyOf(
    t,
    target,
    'grpc-proxy',
    `--namespace=${NAME}/`,
    '--experimental-serializable-ordering',
  )
  const traffic = { address, width: WIDTH, repair: () => target.repair() }
  // The proxy connects to the member on demand, and then keeps its connections.
  await sendVisits(
    grpcRoutes.filter(({ isStream }) => isStream).map((route) => plainVisit(route)),
    traffic,
  )
  const page = { ...address, path: '/proxy/metrics' }
  const first = await scrape(page)
  await sendVisits(mixOf(routesOf.grpcProxy, random, 0.4), traffic)
  await checkGauges(page, first)
  await stop()
  await target.checkAndStop()
})

seeded('the TCP gateway and its member outlive hostile clients', async (t, random) => {
  const target = await Target.start(t, {})
  await target.recordGauges()
  const { address } = await startProxyOf(t, target, 'gateway')
  await sendVisits(mixOf(routesOf.client, random, 0.05), {
    address,
    width: WIDTH,
    repair: () => target.repair(),
  })
  // The gateway has no metrics. It must still forward those of the member, which count its leaked connections too.
  await scrape({ ...address, path: '/metrics' })
  await target.checkAndStop()
})
