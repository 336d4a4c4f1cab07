import assert from 'node:assert/strict'
import { EventEmitter, once } from 'node:events'
import { test, type TestContext } from 'node:test'
import { etcdserverpb, healthpb, statusTable } from '@etcd-ts/api'
import { SimClock } from '@etcd-ts/platform'
import { Etcd } from '../../etcd/etcd.ts'
import { everything } from '../../etcd/keys.ts'
import { failWith, type Handler, StubMember } from '../../testing/stub-member.ts'
import { Client } from '../client.ts'

const { KVService, LeaseService, WatchService, AuthService } = etcdserverpb
const { Check } = healthpb.HealthService
const header = { revision: 7 }
const progress = { header: { revision: 20 }, watchId: -1n }

/** Stub members and a client in simulated time. Emits the name of each request that a member receives. */
class Scene extends EventEmitter {
  readonly clock = new SimClock()
  readonly requests: { readonly name: string; readonly member: number }[] = []
  readonly endpoints: string[] = []
  readonly stubs: StubMember[] = []
  /** Of each request to create a watcher. */
  readonly startRevisions: bigint[] = []
  etcd!: Etcd
  isCompacted = false
  /** Like etcd's grpc-proxy. */
  ignoresWatchIds = false
  /** Which responses are held back until `release`. */
  holds: (member: number, name: string) => boolean = () => false
  /** How members respond to checks, unless they serve. One that has stepped aside also rejects writes. */
  readonly troubles = new Map<number, 'noLeader' | 'notServing' | 'steppedAside' | 'diskFull'>()
  #held: (() => void)[] = []

  /** Resolves once the client has used every member. */
  static async start(t: TestContext, size: number): Promise<Scene> {
    const scene = new Scene()
    // First, because it revokes leases at the members.
    t.after(() => scene.etcd.close())
    for (let member = 0; member < size; member++) await scene.#addMember(t, member)
    scene.etcd = new Etcd({ endpoints: scene.endpoints, clock: scene.clock, timeoutMs: Infinity })
    while (new Set(scene.membersOf('range')).size < size) await scene.etcd.get('a')
    scene.requests.length = 0
    return scene
  }

  /** The members that have received requests of this name, in order. */
  membersOf(name: string): number[] {
    return this.requests.filter((request) => request.name === name).map(({ member }) => member)
  }

  /** Silences the member that receives the next request of this name, and resolves when it has. */
  async silenceAt(name: string): Promise<number> {
    let silent: number | undefined
    this.holds = (member, received) => member === (silent ??= received === name ? member : undefined)
    await once(this, name)
    return silent!
  }

  /** Makes the member that receives the next request of this name hold it, and report NOT_SERVING. */
  async stallAt(name: string): Promise<void> {
    this.holds = (_, received) => received === name
    await once(this, name)
    this.holds = () => false
    this.troubles.set(this.membersOf(name)[0]!, 'notServing')
  }

  release(): void {
    this.holds = () => false
    for (const respond of this.#held.splice(0)) respond()
  }

  async #addMember(t: TestContext, member: number): Promise<void> {
    const receive = (name: string, respond: () => void): void => {
      this.requests.push({ name, member })
      if (this.holds(member, name)) this.#held.push(respond)
      else respond()
      this.emit(name)
    }
    const unary = (name: string, response: Uint8Array): Handler => {
      return (call) => receive(name, () => call.respond(response))
    }
    const { Range, Put, Txn } = KVService
    const { LeaseGrant, LeaseRevoke, LeaseKeepAlive } = LeaseService
    const { Authenticate } = AuthService
    const { Watch } = WatchService
    const responses = [{ response: { case: 'responseRange', value: {} } } as const]
    const stub = await StubMember.start(
      t,
      {
        [Check.path]: (call) =>
          receive('check', () => {
            const trouble = this.troubles.get(member)
            const { SERVING, NOT_SERVING } = healthpb.ServingStatus
            if (trouble === 'noLeader') failWith(call, trouble)
            else call.respond(Check.response.encode({ status: trouble ? NOT_SERVING : SERVING }))
          }),
        [Range.path]: (call) =>
          receive('range', () =>
            this.isCompacted ? failWith(call, 'compacted') : call.respond(Range.response.encode({ header })),
          ),
        [Put.path]: (call) =>
          receive('put', () => {
            const trouble = this.troubles.get(member)
            if (trouble === 'steppedAside' || trouble === 'diskFull')
              call.fail({ code: statusTable[trouble].code, message: statusTable[trouble].text })
            else call.respond(Put.response.encode({ header }))
          }),
        [Txn.path]: unary('txn', Txn.response.encode({ header, succeeded: true, responses })),
        [Authenticate.path]: unary('authenticate', Authenticate.response.encode({ token: 'token' })),
        [LeaseGrant.path]: unary('grant', LeaseGrant.response.encode({ ID: 1n, TTL: 2n })),
        [LeaseRevoke.path]: (call) => call.respond(LeaseRevoke.response.encode({})),
      },
      {
        [Watch.path]: (call) => {
          let nextId = 0n
          call.onMessage = (bytes) => {
            const { requestUnion: request } = Watch.request.decode(bytes)
            if (request?.case === 'progressRequest')
              return receive('progress', () => call.write(Watch.response.encode(progress)))
            if (request?.case !== 'createRequest') return
            this.startRevisions.push(request.value.startRevision)
            const watchId = (!this.ignoresWatchIds && request.value.watchId) || nextId++
            receive('watch', () => call.write(Watch.response.encode({ header, watchId, created: true })))
          }
        },
        [LeaseKeepAlive.path]: (call) => {
          call.onMessage = () =>
            receive('renew', () => call.write(LeaseKeepAlive.response.encode({ ID: 1n, TTL: 2n })))
        },
      },
    )
    this.endpoints.push(stub.endpoint)
    this.stubs.push(stub)
  }

  /** Advances the clock, and lets the checks of each tick complete over the loopback interface. */
  async pass(durationMs: number): Promise<void> {
    for (let ms = 0; ms < durationMs; ms += 250) {
      await this.clock.advance(250)
      for (let turn = 0; turn < 100; turn++) await new Promise(setImmediate)
    }
  }

  /** Resolves once the client has set a timer of at most `delayMs`, which is its backoff, and fires it. */
  async backOff(delayMs: number): Promise<void> {
    while ((this.clock.untilNextMs() ?? Infinity) > delayMs) await new Promise(setImmediate)
    await this.clock.advance(delayMs)
  }
}

for (const { name, request, read } of [
  { name: 'a get', request: 'range', read: (etcd: Etcd) => etcd.get('a') },
  {
    name: 'a serializable get',
    request: 'range',
    read: (etcd: Etcd) => etcd.get('a', { serializable: true }),
  },
  {
    name: 'a transaction that only reads',
    request: 'txn',
    read: (etcd: Etcd) => etcd.txn({ do: [{ get: 'a' }] }),
  },
]) {
  void test(`${name} leaves a silent member within a second`, async (t) => {
    const scene = await Scene.start(t, 3)
    const result = read(scene.etcd)
    await scene.silenceAt(request)
    await scene.clock.advance(1_000)
    await result
    assert.equal(scene.membersOf(request).length, 2)
  })

  void test(`${name} leaves a member that is not serving`, async (t) => {
    const scene = await Scene.start(t, 3)
    const result = read(scene.etcd)
    await scene.stallAt(request)
    await scene.pass(1_000)
    assert.equal(new Set(scene.membersOf(request)).size, 2)
    await result
  })
}

for (const { name, request, write } of [
  { name: 'a put', request: 'put', write: (etcd: Etcd) => etcd.put('a', '1') },
  { name: 'a lease grant', request: 'grant', write: (etcd: Etcd) => etcd.lease(60) },
])
  void test(`${name} stays with a member that is not serving`, async (t) => {
    const scene = await Scene.start(t, 3)
    const result = write(scene.etcd)
    await scene.stallAt(request)
    await scene.pass(1_500)
    assert.equal(scene.membersOf(request).length, 1)
    scene.release()
    await result
  })

void test('a read that moves has no failed attempt', async (t) => {
  const scene = await Scene.start(t, 2)
  const { endpoints, clock } = scene
  const client = Client.create({
    endpoints,
    clock,
    healthChecks: true,
    onRetry: ({ text }) => assert.fail(text),
  })
  t.after(() => client.close())
  const read = client.kv.range({ key: Uint8Array.of(1) })
  await scene.stallAt('range')
  await scene.pass(2_000)
  assert.equal(scene.membersOf('range').length, 2)
  await read
})

for (const recovers of [false, true])
  void test(`a watch awaits the revision of a member that is not serving, and ${recovers ? 'stays if it has recovered' : 'resumes there'}`, async (t) => {
    const scene = await Scene.start(t, 2)
    const watch = scene.etcd.watch('a', { progress: true })
    await watch.ready
    const next = watch.next()
    scene.holds = (_, name) => name === 'progress'
    scene.troubles.set(scene.membersOf('watch')[0]!, 'notServing')
    await scene.pass(2_000)
    assert.notDeepEqual(scene.membersOf('progress'), [])
    if (recovers) scene.troubles.clear()
    await scene.pass(1_000)
    scene.release()
    await scene.pass(1_000)
    assert.deepEqual(scene.startRevisions, recovers ? [0n] : [0n, 20n])
    watch.close()
    assert.equal((await next).value, undefined)
  })

for (const trouble of ['silent', 'notServing', 'noLeader'] as const)
  for (const isProxy of [false, true])
    void test(`watchers that leave a member (${trouble}) resume ${isProxy ? "one at a time at etcd's proxy" : 'in two round trips'}`, async (t) => {
      const scene = await Scene.start(t, 2)
      scene.ignoresWatchIds = isProxy
      for (const key of ['a', 'b', 'c', 'd']) await scene.etcd.watch(key).ready
      const left = scene.membersOf('watch')[0]!
      const resumed = () => scene.membersOf('watch').filter((member) => member !== left).length
      if (trouble !== 'silent') scene.troubles.set(left, trouble)
      scene.holds = (member, name) =>
        member === left ? trouble === 'silent' : name === 'watch' && resumed() > 1
      await scene.pass(4_000)
      assert.equal(resumed(), isProxy ? 2 : 4)
    })

void test('a watch stays with a member that is not serving if the others have compacted its revision', async (t) => {
  const scene = await Scene.start(t, 2)
  await scene.etcd.watch('a').ready
  scene.isCompacted = true
  scene.troubles.set(scene.membersOf('watch')[0]!, 'notServing')
  await scene.pass(3_000)
  assert.notDeepEqual(scene.membersOf('range'), [])
  assert.deepEqual(scene.startRevisions, [0n])
})

void test('a write outlasts a short silence, and later calls avoid the member until it responds in time', async (t) => {
  const scene = await Scene.start(t, 2)
  const { etcd } = scene
  const put = etcd.put('a', '1')
  const silent = await scene.silenceAt('put')
  // One read goes to each member. The second completes when the silence is detected.
  await etcd.get('a')
  const stuck = etcd.get('a')
  await once(scene, 'range')
  await scene.clock.advance(1_000)
  await stuck
  for (let i = 0; i < 3; i++) await etcd.put('b', '2')
  assert.deepEqual(scene.membersOf('put'), [silent, 1 - silent, 1 - silent, 1 - silent])

  scene.release()
  assert.deepEqual(await put, { revision: 7 })
  while (scene.membersOf('range').at(-1) !== silent) {
    await scene.clock.advance(250)
    await etcd.get('a')
  }
})

void test('a write to a silent member fails after about two seconds, and is not repeated', async (t) => {
  const scene = await Scene.start(t, 3)
  const failed = assert.rejects(scene.etcd.put('a', '1'), { reason: 'unavailable', outcome: 'unknown' })
  await scene.silenceAt('put')
  await scene.pass(2_250)
  await failed
  assert.equal(scene.membersOf('put').length, 1)
})

void test('a write to a member that is cut off fails, and the next ones avoid it', async (t) => {
  const scene = await Scene.start(t, 3)
  scene.holds = (_, name) => name === 'put'
  const failed = assert.rejects(scene.etcd.put('a', '1'), { reason: 'unavailable', outcome: 'unknown' })
  await once(scene, 'put')
  const [cutOff] = scene.membersOf('put')
  scene.troubles.set(cutOff!, 'noLeader')
  await scene.pass(1_250)
  await failed
  scene.holds = () => false
  for (let i = 0; i < 3; i++) await scene.etcd.put('a', '2')
  assert.equal(scene.membersOf('put').lastIndexOf(cutOff!), 0)
})

void test('a watch leaves a member that is cut off', async (t) => {
  const scene = await Scene.start(t, 2)
  await scene.etcd.watch('a').ready
  const [cutOff] = scene.membersOf('watch')
  scene.troubles.set(cutOff!, 'noLeader')
  await Promise.all([once(scene, 'watch'), scene.pass(1_250)])
  assert.deepEqual(scene.membersOf('watch'), [cutOff, 1 - cutOff!])
})

for (const trouble of [undefined, 'noLeader', 'notServing'] as const)
  for (const size of [1, 3])
    void test(`slow calls stay while ${size} of ${size} members report ${trouble ?? 'serving'}`, async (t) => {
      const scene = await Scene.start(t, size)
      await scene.etcd.watch('a').ready
      if (trouble) for (let member = 0; member < size; member++) scene.troubles.set(member, trouble)
      scene.holds = (_, name) => name === 'put'
      const put = scene.etcd.put('a', '1')
      await scene.pass(5_000)
      await scene.etcd.get('a')
      scene.release()
      await put
      assert.equal(scene.membersOf('watch').length, 1)
      assert.deepEqual(scene.membersOf('progress'), [])
    })

for (const trouble of ['steppedAside', 'diskFull'] as const)
  void test(`the low-level client sends a write elsewhere after the error ${trouble}`, async (t) => {
    const scene = await Scene.start(t, 2)
    scene.troubles.set(0, trouble)
    const client = Client.create({ endpoints: scene.endpoints })
    t.after(() => client.close())
    while (!scene.membersOf('put').includes(0)) await client.kv.put({ key: Uint8Array.of(1) })
  })

void test('a write finds the member that has room while other calls advance the round robin', async (t) => {
  const scene = await Scene.start(t, 3)
  scene.troubles.set(0, 'diskFull').set(1, 'diskFull')
  const client = Client.create({ endpoints: scene.endpoints })
  t.after(() => client.close())
  const key = Uint8Array.of(1)
  while (new Set(scene.membersOf('range')).size < 3) await client.kv.range({ key })
  await Promise.all(Array.from({ length: 300 }, () => client.kv.put({ key })))

  scene.troubles.set(2, 'diskFull')
  await assert.rejects(client.kv.put({ key }), /the disk of member/)
  // A member that rejects writes for another reason must not get all further attempts.
  scene.troubles.set(2, 'steppedAside')
  await assert.rejects(client.kv.put({ key }), /the disk of member/)
})

void test('an idle watch leaves a silent member within two seconds', async (t) => {
  const scene = await Scene.start(t, 2)
  await scene.etcd.watch('a').ready
  const [silent] = scene.membersOf('watch')
  scene.holds = (member) => member === silent
  await scene.clock.advance(1_750)
  await Promise.all([once(scene, 'watch'), scene.backOff(25)])
  assert.deepEqual(scene.membersOf('watch'), [silent, 1 - silent!])
})

// A connection that has used up its stream IDs is in the same state.
void test('an idle watch on a connection that takes no new calls still leaves a silent member', async (t) => {
  const scene = await Scene.start(t, 2)
  await scene.etcd.watch('a').ready
  const [silent] = scene.membersOf('watch')
  scene.stubs[silent!]!.drainConnections()
  await scene.pass(2_000)
  scene.holds = (member) => member === silent
  await scene.pass(5_000)
  assert.deepEqual(scene.membersOf('watch'), [silent, 1 - silent!])
})

void test('a watch and a slow write stay with a member if the redial after a GOAWAY hangs', async (t) => {
  const scene = await Scene.start(t, 2)
  await scene.etcd.watch('a').ready
  const draining = scene.membersOf('watch')[0]!
  await scene.etcd.get('a')
  scene.holds = (_, name) => name === 'put'
  const put = scene.etcd.put('a', '1')
  await once(scene, 'put')
  scene.stubs[draining]!.holdConnections()
  scene.stubs[draining]!.drainConnections()
  await scene.pass(4_000)
  assert.deepEqual([scene.membersOf('watch'), scene.membersOf('put')], [[draining], [draining]])
  scene.release()
  assert.deepEqual(await put, { revision: 7 })
})

void test('a live map is stale within four seconds if its only member is silent, and keeps its stream', async (t) => {
  const scene = await Scene.start(t, 1)
  const map = await scene.etcd.live(everything)
  scene.holds = () => true
  await scene.clock.advance(3_750)
  assert.equal(map.stale?.reason, 'disconnected')
  scene.release()
  while (map.stale !== undefined) await scene.etcd.get('a')
  assert.equal(scene.membersOf('watch').length, 1)
})

void test('a lease of two seconds is renewed elsewhere before it is lost', async (t) => {
  const scene = await Scene.start(t, 2)
  const lease = await scene.etcd.lease(2)
  await Promise.all([scene.silenceAt('renew'), scene.clock.advance(600)])
  await scene.clock.advance(900)
  await Promise.all([once(scene, 'renew'), scene.backOff(25)])
  assert.equal(new Set(scene.membersOf('renew')).size, 2)
  assert.equal(lease.signal.aborted, false)
})

void test('a slow read stays with a member that responds to other calls', async (t) => {
  const scene = await Scene.start(t, 2)
  scene.holds = (_, name) => name === 'range'
  const read = scene.etcd.get('a')
  await once(scene, 'range')
  for (let i = 0; i < 10; i++) {
    await scene.clock.advance(500)
    await Promise.all([scene.etcd.put('a', '1'), scene.etcd.put('a', '2')])
  }
  scene.release()
  await read
  assert.equal(scene.membersOf('range').length, 1)
})

for (const size of [1, 3]) {
  void test(`while ${size} of ${size} members are silent, a read waits and each gets one check`, async (t) => {
    const scene = await Scene.start(t, size)
    scene.holds = () => true
    const read = scene.etcd.get('a')
    await once(scene, 'range')
    await scene.clock.advance(60_000)
    while (scene.membersOf('check').length < size) await once(scene, 'check')
    const late = assert.rejects(
      scene.etcd.within({ timeoutMs: 1 }, (signal) => scene.etcd.get('a', { signal })),
      {
        reason: 'unavailable',
        unavailable: scene.endpoints.map((endpoint) => ({ endpoint, kind: 'silent' })),
      },
    )
    await scene.clock.advance(1)
    await late
    assert.equal(scene.membersOf('check').length, size)
    scene.release()
    await read
  })
}

void test('an authentication leaves a silent member', async (t) => {
  const scene = await Scene.start(t, 2)
  const { endpoints, clock } = scene
  const connected = new EventEmitter()
  const etcd = new Etcd({
    endpoints,
    clock,
    timeoutMs: Infinity,
    dialTimeoutMs: Infinity,
    credentials: { username: 'ada', password: 'secret' },
    onConnection: ({ endpoint, state }) => connected.emit(`${state} ${endpoint}`),
  })
  t.after(() => etcd.close())
  const put = etcd.put('a', '1')
  const connections = endpoints.map((endpoint) => once(connected, `connected ${endpoint}`))
  await Promise.all([scene.silenceAt('authenticate'), ...connections])
  // Late frames of the HTTP/2 handshake count as a sign of life, so the number of ticks varies.
  while (scene.membersOf('authenticate').length < 2) {
    await clock.advance(250)
    await new Promise(setImmediate)
  }
  await put
})

void test('a client without open calls has no timer', async (t) => {
  const scene = await Scene.start(t, 3)
  await scene.clock.advance(250)
  assert.equal(scene.clock.untilNextMs(), undefined)
})
