// Where the client sends a write, and when it gives up: the real client and gRPC server, on a simulated network.
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { createServer } from 'node:net'
import { join } from 'node:path'
import { test } from 'node:test'
import { errorTable, etcdserverpb, healthpb, statusTable, textOf, bytesOf } from '@etcd-ts/api'
import { Client, Etcd, EtcdError, TransportClient } from '@etcd-ts/client'
import { SocketTransport } from '@etcd-ts/client/sockets'
import { GrpcServer, MemoryBudget, type Method, type UnaryCall } from '@etcd-ts/grpc'
import { makeTempDir, SeededRandom, SimClock, SimTcp, type SocketOwner } from '@etcd-ts/testkit'

const { Put } = etcdserverpb.KVService
const { Check } = healthpb.HealthService
const { SERVING, NOT_SERVING } = healthpb.ServingStatus

/** A stalled member applies a write, but never responds. One that has stepped aside knows that it is stalled. */
const STATES = ['room', 'full', 'learner', 'noLeader', 'stalled', 'steppedAside', 'down'] as const
type State = (typeof STATES)[number] | 'busy' | 'transferring'

/** The limit of docs/operations/maintenance.md for two or three endpoints, counted from the first full disk. */
const ATTEMPTS_MAX = 12
/** The limit if the members have nothing but full disks to report. */
const ATTEMPTS_AT_FULL_DISKS = 4
/** Concurrent writes share the round robin. With six, each can be led back to the member that has just rejected it. */
const WRITES = 6

const REJECTIONS = {
  full: statusTable.diskFull,
  learner: errorTable.notSupportedForLearner,
  noLeader: errorTable.noLeader,
  steppedAside: statusTable.steppedAside,
  busy: errorTable.tooManyRequests,
  transferring: errorTable.proposalDropped,
}

interface Settings {
  readonly api: 'Etcd' | 'Client'
  readonly healthChecks: boolean
}

interface Write {
  /** The state of the member that each attempt has reached. */
  readonly attempts: State[]
  result: 'waiting' | 'written' | Error
}

class Scene {
  readonly clock = new SimClock()
  readonly states: State[]
  /** Called after a member has handled an attempt. */
  onAttempt: (state: State) => void = () => undefined
  readonly #writes = new Map<string, Write>()
  readonly #client: TransportClient
  readonly #etcd: Etcd | undefined
  #held: (() => void)[] = []

  constructor(states: readonly State[], { api, healthChecks }: Settings) {
    const { clock } = this
    this.states = [...states]
    // Without latency, no timeout can expire while a rejection is on its way, which would leave the outcome unknown.
    const tcp = new SimTcp(clock, new SeededRandom(1), () => ({}))
    const owner: SocketOwner = { clock, isAlive: true, whenAwake: (run) => run(), onDeath: () => undefined }
    for (const [at, state] of states.entries()) {
      if (state === 'down') continue
      const services = new Map<string, Method>([
        [Put.path, { kind: 'unary', handle: (call, request) => this.#put(at, call, request) }],
        [Check.path, { kind: 'unary', handle: (call) => this.#check(at, call) }],
      ])
      const grpc = new GrpcServer({ services, budget: new MemoryBudget(Infinity, Infinity, clock) })
      tcp
        .networkOf(`m${at}`, owner)
        .createServer({}, (socket) => grpc.handle(socket))
        .listen({ port: 2379 })
    }
    // As `Client.create` assembles it, except that the connections run in simulated time too.
    const endpoints = states.map((_, at) => `m${at}:2379`)
    const transport = new SocketTransport(endpoints, {
      clock,
      healthChecks,
      timeoutMs: 5_000,
      grpc: { clock },
      openTunnel: ({ host, port }) => tcp.dial('client', owner, { delayMs: 0, host }, port),
    })
    this.#client = new TransportClient({
      transport,
      clock,
      random: new SeededRandom(1),
      quorum: Math.floor(endpoints.length / 2) + 1,
      onClose: () => transport.close(),
    })
    this.#etcd = api === 'Etcd' ? new Etcd(this.#client) : undefined
  }

  /** The client dials at its first call, which this one is. It is cancelled before it is sent. */
  async connect(): Promise<void> {
    await this.#client.kv
      .put({ key: bytesOf('first') }, { signal: AbortSignal.abort() })
      .catch(() => undefined)
    await this.clock.advance(20)
  }

  /** Starts concurrent writes, and waits until they have ended, or for 20 s. */
  async write(count: number, timeoutMs: number): Promise<Write[]> {
    const writes = Array.from({ length: count }, () => {
      const key = String(this.#writes.size)
      const write: Write = { attempts: [], result: 'waiting' }
      this.#writes.set(key, write)
      const put: Promise<unknown> =
        this.#etcd?.put(key, '', { timeoutMs }) ??
        this.#client.kv.put({ key: bytesOf(key) }, { timeoutMs, requireLeader: true })
      put.then(
        () => (write.result = 'written'),
        (error: unknown) => (write.result = error as Error),
      )
      return write
    })
    for (let ms = 0; ms < 20_000 && writes.some(({ result }) => result === 'waiting'); ms += 100)
      await this.clock.advance(100)
    return writes
  }

  /** Lets the members that were stalled respond to their health checks. */
  release(): void {
    for (const respond of this.#held.splice(0)) respond()
  }

  close(): void {
    this.#client.close()
  }

  #put(at: number, call: UnaryCall, request: Uint8Array): void {
    const state = this.states[at] as Exclude<State, 'down'>
    this.#writes.get(textOf(Put.request.decode(request).key))!.attempts.push(state)
    if (state === 'room') call.respond(Put.response.encode({ header: { revision: 2 } }))
    else if (state !== 'stalled') call.fail({ code: REJECTIONS[state].code, message: REJECTIONS[state].text })
    this.onAttempt(state)
  }

  #check(at: number, call: UnaryCall): void {
    const state = this.states[at]
    if (state === 'stalled') this.#held.push(() => this.#check(at, call))
    else if (state === 'noLeader' || state === 'learner')
      call.fail({ code: REJECTIONS[state].code, message: REJECTIONS[state].text })
    else call.respond(Check.response.encode({ status: state === 'steppedAside' ? NOT_SERVING : SERVING }))
  }
}

/** All lists of one to three states. Rotations are left out, because the writes start at every endpoint. */
function* combinations(): Generator<State[]> {
  for (const [i, a] of STATES.entries()) {
    yield [a]
    for (const b of STATES.slice(i)) {
      yield [a, b]
      for (const c of STATES.slice(i)) if (c !== a || b === a) yield [a, b, c]
    }
  }
}

function isOfFullDisk(result: Write['result']): boolean {
  const isDefinite = !(result instanceof EtcdError) || result.outcome === 'failed'
  return result instanceof Error && result.message.includes(statusTable.diskFull.text) && isDefinite
}

/** @returns the promise that a write has broken, if any */
function faultOf(
  states: readonly State[],
  { api }: Settings,
  { attempts, result }: Write,
): string | undefined {
  const applied = attempts.filter((state) => state === 'room' || state === 'stalled')
  if (applied.length > 1) return 'was applied twice'
  if (result === 'waiting') return 'never ended'
  if (applied[0] === 'room') return result === 'written' ? undefined : 'was applied, but failed'
  if (applied[0] === 'stalled') {
    const isUnknown = result instanceof EtcdError ? result.outcome === 'unknown' : !isOfFullDisk(result)
    return isUnknown && result !== 'written' ? undefined : 'hid its unknown outcome'
  }
  if (result === 'written') return 'succeeded without being applied'
  const first = attempts.indexOf('full')
  // Like etcd's Go client, `Client` leaves "no leader" to the caller who has asked for it.
  if (first < 0 && api === 'Client' && attempts.at(-1) === 'noLeader') return undefined
  if (states.includes('room')) return 'missed the member with room'
  if (first < 0) return undefined
  const isOnlyFull = attempts.every((state) => state === 'full')
  const attemptsMax = states.length === 1 ? 1 : isOnlyFull ? ATTEMPTS_AT_FULL_DISKS : ATTEMPTS_MAX
  if (attempts.length - first > attemptsMax) return 'took too many attempts'
  return isOfFullDisk(result) ? undefined : 'did not name the full disk'
}

for (const api of ['Etcd', 'Client'] as const)
  for (const healthChecks of [true, false]) {
    const settings = { api, healthChecks }
    const name = `${api} ${healthChecks ? 'with' : 'without'} health checks`

    void test(`${name}: a write finds room or names the full disk, in every state of three endpoints`, async () => {
      const faults = new Set<string>()
      for (const states of combinations()) {
        const scene = new Scene(states, settings)
        await scene.connect()
        // Otherwise nothing but its timeout need end a write.
        const mustEnd = !states.includes('stalled') && (states.includes('room') || states.includes('full'))
        const timeoutMs = mustEnd ? Infinity : states.includes('stalled') ? 3_000 : 200
        // The second round has what the health checks have learned, and a timeout that is shorter than the backoff.
        for (const writes of [
          await scene.write(WRITES, timeoutMs),
          await scene.write(WRITES, states.includes('room') ? timeoutMs : 200),
        ])
          for (const write of writes) {
            const fault = faultOf(states, settings, write)
            if (fault !== undefined) faults.add(`${states.join(', ')}: a write ${fault}`)
          }
        scene.close()
      }
      assert.deepEqual([...faults], [])
    })
  }

async function connected(states: readonly State[], healthChecks: boolean): Promise<Scene> {
  const scene = new Scene(states, { api: 'Etcd', healthChecks })
  await scene.connect()
  return scene
}

function assertWritten(writes: readonly Write[]): void {
  for (const { result, attempts } of writes) assert.equal(result, 'written', attempts.join(', '))
}

for (const healthChecks of [true, false]) {
  const name = `${healthChecks ? 'with' : 'without'} health checks`

  void test(`${name}, a write outlasts the leadership transfer that a full disk causes`, async () => {
    const scene = await connected(['full', 'room', 'room'], healthChecks)
    scene.onAttempt = () => {
      scene.onAttempt = () => undefined
      scene.states.fill('noLeader')
      scene.clock.setTimer(200, () => scene.states.splice(0, 3, 'full', 'room', 'room'))
    }
    const writes = await scene.write(WRITES, Infinity)
    assert.ok(writes.some(({ attempts }) => attempts[0] === 'full'))
    assertWritten(writes)
    scene.close()
  })

  for (const state of ['busy', 'transferring'] as const)
    void test(`${name}, a write waits for the member with room while that is ${state}`, async () => {
      const scene = await connected(['full', state], healthChecks)
      scene.clock.setTimer(10_000, () => (scene.states[1] = 'room'))
      assertWritten(await scene.write(WRITES, Infinity))
      scene.close()
    })

  void test(`${name}, a write ends if the cluster loses its leader after a full disk has rejected it`, async () => {
    const scene = await connected(['full', 'full', 'full'], healthChecks)
    scene.onAttempt = () => scene.states.fill('noLeader')
    const [write] = await scene.write(1, Infinity)
    assert.ok(isOfFullDisk(write!.result))
    assert.equal(write!.attempts.length, ATTEMPTS_MAX)
    scene.close()
  })
}

void test('without health checks, a write outlasts a quick election beside a member that keeps reporting its full disk', async () => {
  const scene = await connected(['full', 'noLeader', 'noLeader'], false)
  scene.clock.setTimer(500, () => scene.states.splice(1, 2, 'room', 'room'))
  assertWritten(await scene.write(WRITES, Infinity))
  scene.close()
})

void test('attempts before the first full disk do not shorten the search for room', async () => {
  const scene = await connected(['busy', 'busy', 'busy'], true)
  scene.clock.setTimer(1_000, () => scene.states.splice(0, 3, 'full', 'full', 'room'))
  assertWritten(await scene.write(30, Infinity))
  scene.close()
})

void test('a write that a full disk has rejected goes to a member that was silent a moment ago', async () => {
  const scene = await connected(['full', 'stalled'], true)
  await scene.write(2, Infinity)
  scene.states[1] = 'room'
  scene.release()
  await scene.clock.advance(10)
  assertWritten(await scene.write(WRITES, Infinity))
  scene.close()
})

void test('a write finds room behind Unix sockets, which all have the same authority', async (t) => {
  const endpoints: string[] = []
  for (const state of ['full', 'full', 'room']) {
    const handle = (call: UnaryCall): void => {
      if (state === 'room') call.respond(Put.response.encode({}))
      else call.fail({ code: REJECTIONS.full.code, message: REJECTIONS.full.text })
    }
    const grpc = new GrpcServer({ services: new Map([[Put.path, { kind: 'unary', handle }]]) })
    const path = join(makeTempDir(t), 'socket')
    const server = createServer((socket) => grpc.handle(socket)).listen(path)
    t.after(() => server.close())
    await once(server, 'listening')
    endpoints.push(`unix://${path}`)
  }
  let connected = 0
  const client = Client.create({
    endpoints,
    onConnection: ({ state }) => (connected += Number(state === 'connected')),
  })
  t.after(() => client.close())
  const put = (): Promise<unknown> => client.kv.put({ key: bytesOf('a') })
  while (connected < endpoints.length) await put().catch(() => undefined)
  await Promise.all(Array.from({ length: 300 }, put))
})
