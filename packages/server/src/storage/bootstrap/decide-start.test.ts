import { hexId } from '@etcd-ts/api'
import { type Resolver } from '@etcd-ts/data-dir'
import assert from 'node:assert/strict'
import type { RequestListener, ServerResponse } from 'node:http'
import { type TestContext, test } from 'node:test'
import { setImmediate } from 'node:timers/promises'
import { type Clock, systemClock } from '@etcd-ts/platform'
import { FastClock } from '@etcd-ts/testkit'
import type { Logger } from '../../common/log/index.ts'
import type { PeerHttp } from '../../consensus/membership/peer-http.ts'
import { systemPeerHttp } from '../../transport/peer/system-peer-http.ts'
import { type Start, type StartPorts, decideStart } from './decide-start.ts'
import { configOf } from './testing/config.ts'
import { answering, serve } from './testing/http-servers.ts'
import { LogLines } from './testing/log-lines.ts'

/** Runs ten times faster: timeouts expire quickly, but not merely because the machine is busy. */
const hurriedClock: Clock = {
  ...systemClock,
  monotonicMs: () => systemClock.monotonicMs() * 10,
  setTimer: (delayMs, run) => systemClock.setTimer(delayMs / 10, run),
}

const silentPeers: PeerHttp = { request: () => Promise.reject(new Error('connection refused')) }

const noNames: Resolver = {
  address: (hostname) =>
    /^[\d.]+$/.test(hostname)
      ? Promise.resolve(hostname)
      : Promise.reject(new Error(`lookup ${hostname}: no such host`)),
  services: (name) => Promise.reject(new Error(`lookup ${name}: no such host`)),
}

function portsWith(peerHttp: PeerHttp, logger: Logger = new LogLines()): StartPorts {
  const disk = {
    readFile(): never {
      throw new Error('no files here')
    },
  }
  return { clock: new FastClock(), logger, peerHttp, resolver: noNames, disk }
}

/** Starts member `self` of a cluster that lists it first. */
function start(
  state: 'new' | 'existing',
  others: readonly string[],
  {
    self = 'http://127.0.0.1:1',
    logger = new LogLines(),
    peerHttp = systemPeerHttp(undefined),
    ...ports
  }: Partial<StartPorts> & { readonly self?: string } = {},
): Promise<Start> {
  const cluster = [`self=${self}`, ...others.map((url, index) => `m${index + 2}=${url}`)].join(',')
  const config = configOf(
    `-name=self -initial-advertise-peer-urls=${self} -initial-cluster=${cluster} -initial-cluster-state=${state}`,
  )
  return decideStart(config, { ...portsWith(peerHttp, logger), ...ports })
}

const versions = '{"etcdserver":"3.5.33","etcdcluster":"3.5.0"}'
const CLUSTER_ID = 'd6c28ea8ba2f2b3c'

function withId(body: string, clusterId = CLUSTER_ID): RequestListener {
  return (_, response) => response.setHeader('X-Etcd-Cluster-ID', clusterId).end(body)
}

/** A peer that reports its cluster and, by default, a compatible version. */
async function memberOf(
  context: TestContext,
  members: (ownUrl: string) => string,
  answers: Readonly<Record<string, string | RequestListener>> = {},
): Promise<string> {
  const url = await serve(context, (request, response) => {
    const all = { '/members': withId(members(url)), '/version': versions, '/downgrade/enabled': 'false' }
    answering({ ...all, ...answers })(request, response)
  })
  return url
}

const self = '{"id":18446744073709551615,"peerURLs":["http://127.0.0.1:1"]}'
const twoMembers = (url: string): string =>
  `[{"id":9007199254740993,"peerURLs":["${url}"],"name":"old","clientURLs":["http://127.0.0.1:3"]},${self}]\n`

void test('three new members get the ids that etcd gives them', async () => {
  const config = configOf(
    '-name etcd1 -initial-cluster-token etcd-cluster -initial-cluster-state new ' +
      '-initial-advertise-peer-urls http://etcd-node1:2380 -initial-cluster ' +
      'etcd1=http://etcd-node1:2380,etcd2=http://etcd-node2:2380,etcd3=http://etcd-node3:2380',
  )
  const decided = await decideStart(config, portsWith(silentPeers))
  assert.equal(decided.kind, 'new')
  assert.deepEqual(
    decided.members.map(({ id, name }) => `${name} ${hexId(id)}`),
    ['etcd1 5b926f852fa1811', 'etcd2 9b3cd975d37c44ce', 'etcd3 9e13ad3ed0f8a26b'],
  )
  assert.equal(decided.memberId, 0x5b926f852fa1811n)
})

void test('the token is part of the ids, and the name is not', async () => {
  const idWith = async (name: string, token: string): Promise<bigint> => {
    const url = 'http://127.0.0.1:21110'
    const config = configOf(
      `-name ${name} -initial-cluster-token ${token} -initial-advertise-peer-urls ${url} -initial-cluster ${name}=${url}`,
    )
    return (await decideStart(config, portsWith(silentPeers))).memberId
  }
  assert.equal(await idWith('a', 'tk'), 0x6e4ddde757677b80n)
  assert.equal(await idWith('b', 'tk'), 0x6e4ddde757677b80n)
  assert.notEqual(await idWith('a', 'other'), 0x6e4ddde757677b80n)
})

void test('a new member that has already been bootstrapped is rejected', async (context) => {
  const fresh = await start('new', ['http://127.0.0.1:2'], { peerHttp: silentPeers })
  const known = (urls: string): string => `[{"id":${fresh.memberId},"peerURLs":["http://x:1"]${urls}}]`
  const notStarted = await memberOf(context, () => known(''))
  assert.equal((await start('new', [notStarted])).memberId, fresh.memberId)
  const started = await memberOf(context, () => known(',"clientURLs":["http://x:2"]'))
  await assert.rejects(start('new', [started]), {
    message: `member ${hexId(fresh.memberId)} has already been bootstrapped`,
  })
})

const unavailable: RequestListener = (_, response) => response.writeHead(503).end('starting\n')

void test('a new member serves its peer URLs, and then queries one peer after the other', async () => {
  const events: string[] = []
  const request: PeerHttp['request'] = async (options) => {
    events.push('queried')
    await setImmediate()
    events.push('failed')
    return silentPeers.request(options)
  }
  const ports = { peerHttp: { ...silentPeers, request }, servePeers: () => events.push('serving') }
  const { kind } = await start('new', ['http://127.0.0.1:2', 'http://127.0.0.1:3'], ports)
  assert.equal(kind, 'new')
  assert.deepEqual(events, ['serving', 'queried', 'failed', 'queried', 'failed'])
})

void test('a peer that is starting does not hide one that knows the member', async (context) => {
  const { memberId } = await start('new', ['http://127.0.0.1:2'], { peerHttp: silentPeers })
  const list = withId(`[{"id":${memberId},"peerURLs":["http://x:1"],"clientURLs":["http://x:2"]}]`)
  const peerHttp = systemPeerHttp(undefined, new FastClock())
  for (const starting of [0, 1]) {
    const respond: RequestListener = (request, response) =>
      (`http://${request.headers.host}` === others[starting] ? unavailable : list)(request, response)
    const others = [await serve(context, respond), await serve(context, respond)].sort()
    await assert.rejects(start('new', others, { peerHttp }), /has already been bootstrapped/)
  }
})

// In etcd, a peer that is starting is silent for the whole second.
for (const [peers, timeoutsMs] of [
  ['starting silent', [1000, 2000]],
  ['starting starting down silent silent', [1000, 2000, 3000, 3000, 1000]],
  ['down silent silent', [1000, 1000, 1000]],
  ['starting starting', [1000, 2000]],
] as const)
  void test(`a new member waits for a silent peer as long as etcd does, and for no other: ${peers}`, async (context) => {
    const [clock, states, starting] = [new FastClock(), peers.split(' '), await serve(context, unavailable)]
    const given: number[] = []
    const request: PeerHttp['request'] = async (options) => {
      const state = states[given.push(options.timeoutMs) - 1]
      if (state === 'starting') return systemPeerHttp(undefined, clock).request({ ...options, url: starting })
      if (state === 'silent') await clock.sleep(options.timeoutMs)
      return silentPeers.request(options)
    }
    const others = states.map((_, i) => `http://127.0.0.1:${i + 2}`)
    assert.equal((await start('new', others, { peerHttp: { request }, clock })).kind, 'new')
    assert.deepEqual(given, timeoutsMs)
    assert.equal(clock.slept.length, states.filter((state) => state === 'silent').length)
  })

void test('a joining member waits for a peer that is starting', async (context) => {
  const early: RequestListener[] = [unavailable, unavailable, (_, response) => response.destroy()]
  const url: string = await memberOf(context, twoMembers, {
    '/members': (request, response) => (early.shift() ?? withId(twoMembers(url)))(request, response),
  })
  assert.equal((await start('existing', [url])).kind, 'join')
})

void test('a joining member gives up on a peer that keeps starting, after the timeout of etcd', async (context) => {
  const clock = new FastClock()
  await assert.rejects(start('existing', [await serve(context, unavailable)], { clock }), {
    message:
      'cannot fetch cluster info from peer urls: could not retrieve cluster information from the given URLs',
  })
  assert.equal(clock.monotonicMs(), 10_000)
})

void test('a member joins under the ids of the running cluster', async (context) => {
  const url = await memberOf(context, twoMembers)
  assert.deepEqual(await start('existing', [url]), {
    kind: 'join',
    memberId: 0xffffffffffffffffn,
    clusterId: 0xd6c28ea8ba2f2b3cn,
    members: [
      {
        id: 9007199254740993n,
        peerUrls: [url],
        isLearner: false,
        name: 'old',
        clientUrls: ['http://127.0.0.1:3'],
      },
      {
        id: 0xffffffffffffffffn,
        peerUrls: ['http://127.0.0.1:1'],
        isLearner: false,
        name: '',
        clientUrls: [],
      },
    ],
  })
})

void test('peer URLs match by address, and learners stay learners', async (context) => {
  const members = (url: string): string =>
    `[{"id":1,"peerURLs":["${url.replace('127.0.0.1', 'first')}"]},` +
    '{"id":2,"peerURLs":["http://127.0.0.1:1"],"isLearner":true}]'
  const url = await memberOf(context, members)
  const resolver: Resolver = {
    ...noNames,
    address: (name) => (name === 'first' ? Promise.resolve('127.0.0.1') : noNames.address(name)),
  }
  // The version request goes to the host name in the member list, which only this test can resolve.
  const real = systemPeerHttp(undefined)
  const peerHttp: PeerHttp = {
    request: (request) => real.request({ ...request, url: request.url.replace('first', '127.0.0.1') }),
  }
  const config = configOf(
    '-name=self -initial-advertise-peer-urls=http://127.0.0.1:1 -initial-cluster-state=existing ' +
      `-initial-cluster=self=http://127.0.0.1:1,m2=${url}`,
  )
  const decided = await decideStart(config, { ...portsWith(peerHttp), resolver })
  assert.equal(decided.memberId, 2n)
  assert.deepEqual(
    decided.members.map(({ isLearner }) => isLearner),
    [false, true],
  )
})

void test('joining logs a URL that fails and tries the next', async (context) => {
  const logger = new LogLines()
  const useless = await Promise.all(
    [
      answering({ '/members': '<!DOCTYPE html><html>' }),
      answering({ '/members': (_, response) => response.writeHead(500).end('oops') }),
      answering({ '/members': (_, response) => response.writeHead(302, { Location: '/elsewhere' }).end() }),
      answering({ '/members': withId('{"id":1}') }),
      answering({ '/members': withId('[{"id":18446744073709551616,"peerURLs":[]}]') }),
      answering({ '/members': withId('[{"id":1.5,"peerURLs":[]}]') }),
      answering({ '/members': withId('[{"id":-1,"peerURLs":[]}]') }),
      answering({ '/members': withId('[{"peerURLs":[]}]') }),
      answering({ '/members': withId('[null]') }),
      answering({ '/members': withId('[{"id":1},{"id":1}]') }),
      answering({ '/members': withId('[{"id":1,"peerURLs":[7]}]') }),
      answering({ '/members': withId('[{"id":1,"name":{}}]') }),
      answering({ '/members': withId('[{"id":1}]', 'no hex') }),
      answering({ '/members': withId('[{"id":1}]', '1ffffffffffffffff') }),
      answering({ '/members': '[{"id":1}]' }),
      answering({ '/members': sendWithoutEnd }),
      answering({ '/members': neverAnswer }),
    ].map((handle) => serve(context, handle)),
  )
  const peerHttp = systemPeerHttp(undefined, hurriedClock)
  await assert.rejects(start('existing', [...useless, 'http://127.0.0.1:2'], { logger, peerHttp }), {
    message:
      'cannot fetch cluster info from peer urls: could not retrieve cluster information from the given URLs',
  })
  assert.equal(logger.lines.length, useless.length + 1)
  assert.equal(logger.count('failed to get cluster response'), 3)
  assert.equal(logger.count('failed to parse cluster ID'), 3)
  assert.equal(logger.count('failed to unmarshal cluster response'), 12)
})

const CHUNK = Buffer.alloc(1024 * 1024, ' ')

const sendWithoutEnd: RequestListener = (_, response) => {
  const fill = (): void => {
    while (!response.destroyed && response.write(CHUNK)) {
      // Until the connection is full.
    }
  }
  response.on('drain', fill)
  fill()
}

const neverAnswer: RequestListener = (_, response: ServerResponse) => {
  response.write('[')
}

void test('an empty member list is rejected', async (context) => {
  const url = await memberOf(context, () => '[]')
  await assert.rejects(start('existing', [url]), {
    message:
      'cannot fetch cluster info from peer urls: failed to get raft cluster member(s) from the given URLs',
  })
})

void test('members that join at the same time do not stop each other', async (context) => {
  const joining = await memberOf(context, () => '[]')
  const third = `{"id":3,"peerURLs":["${joining}"]}`
  const url = await memberOf(context, (ownUrl) => twoMembers(ownUrl).replace(self, `${self},${third}`))
  const { kind } = await start('existing', [joining, url])
  assert.equal(kind, 'join')
})

const shown = (url: string): string =>
  `{ClusterID:${CLUSTER_ID} Members:[` +
  `&{ID:20000000000001 RaftAttributes:{PeerURLs:[${url}] IsLearner:false} Attributes:{Name:old ClientURLs:[http://127.0.0.1:3]}} ` +
  `&{ID:ffffffffffffffff RaftAttributes:{PeerURLs:[http://127.0.0.1:1] IsLearner:false} Attributes:{Name: ClientURLs:[]}}` +
  `] RemovedMemberIDs:[]}`

void test('the running cluster must have as many members as the list', async (context) => {
  const url = await memberOf(context, twoMembers)
  await assert.rejects(start('existing', [url, 'http://127.0.0.1:2']), {
    message: `error validating peerURLs ${shown(url)}: member count is unequal`,
  })
})

void test('every member of the running cluster must be in the list', async (context) => {
  const url = await memberOf(context, twoMembers)
  await assert.rejects(start('existing', [url], { self: 'http://127.0.0.1:9' }), {
    message:
      `error validating peerURLs ${shown(url)}: PeerURLs: no match found for existing member ` +
      '(ffffffffffffffff, [http://127.0.0.1:1]), last resolver error (resolved urls: "http://127.0.0.1:1" != "http://127.0.0.1:9")',
  })
})

void test('a member that has been part of the cluster may not join without its log', async (context) => {
  const members = (url: string): string =>
    `[{"id":1,"peerURLs":["${url}"]},` +
    '{"id":2,"peerURLs":["http://127.0.0.1:1"],"name":"self","clientURLs":["http://127.0.0.1:3"]}]'
  const url = await memberOf(context, members)
  await assert.rejects(start('existing', [url]), { message: 'member 2 has already been bootstrapped' })
})

for (const { name, answers, compatible } of [
  { name: 'an older cluster', answers: { '/version': versions.replace('3.5.0', '3.0.0') }, compatible: true },
  {
    name: 'the newest cluster',
    answers: { '/version': versions.replace('3.5.0', '3.7.0') },
    compatible: true,
  },
  { name: 'too old', answers: { '/version': versions.replace('3.5.0', '2.3.0') }, compatible: false },
  { name: 'too new', answers: { '/version': versions.replace('3.5.0', '3.8.0') }, compatible: false },
  {
    name: 'no version yet',
    answers: { '/version': versions.replace('3.5.0', 'not_decided') },
    compatible: true,
  },
  { name: 'not a version', answers: { '/version': '{}' }, compatible: false },
  { name: 'not JSON', answers: { '/version': '<html>' }, compatible: false },
  {
    name: 'the version behind an error',
    answers: { '/version': (_: unknown, response: ServerResponse) => response.writeHead(500).end(versions) },
    compatible: false,
  },
  { name: 'a cluster that is being downgraded', answers: { '/downgrade/enabled': 'true' }, compatible: true },
]) {
  void test(`${compatible ? 'joined' : 'rejected'}: ${name}`, async (context) => {
    const url = await memberOf(context, twoMembers, answers)
    const joining = start('existing', [url])
    if (compatible) assert.equal((await joining).kind, 'join')
    else await assert.rejects(joining, { message: 'incompatible with current running cluster' })
  })
}

void test('a discovery token is rejected when joining an existing cluster', () =>
  assert.rejects(
    decideStart(
      configOf('-discovery http://127.0.0.1:1/token -initial-cluster-state existing'),
      portsWith(silentPeers),
    ),
    { message: 'discovery URL should not be set when joining existing initial cluster' },
  ))

void test('members are discovered from SRV records', async () => {
  const resolver: Resolver = {
    address: (name) => Promise.resolve(name.startsWith('m1.') ? '10.0.0.1' : '10.0.0.2'),
    services: (name) =>
      name.includes('-ssl')
        ? Promise.resolve(['m2', 'm1'].map((host) => ({ target: `${host}.example.test.`, port: 2380 })))
        : noNames.services(name),
  }
  const config = configOf(
    '-name m1 -discovery-srv example.test -initial-advertise-peer-urls https://m1.example.test:2380',
  )
  const decided = await decideStart(config, { ...portsWith(silentPeers), resolver })
  assert.deepEqual(decided.members.map(({ name, peerUrls }) => `${name} ${peerUrls.join()}`).sort(), [
    '0 https://m2.example.test:2380',
    'm1 https://m1.example.test:2380',
  ])
})
