// Locks whose waiters and holders lose their leases, leave or are paused.
import assert from 'node:assert/strict'
import { type ChildProcess, spawn } from 'node:child_process'
import { after, before, describe, test } from 'node:test'
import { etcdserverpb, v3lockpb } from '@etcd-ts/api'
import {
  type CallOptions,
  type ClusterProcess,
  CompareResult,
  CompareTarget,
  GrpcError,
  GrpcKvClient,
  type KeyValue,
  type KvCall,
  type KvResult,
  LeaseClient,
  LeaseKeeper,
  ManualScope,
  OutputLog,
  type Scope,
  SeededRandom,
  cleanEnvironment,
  count,
  eventually,
  findProgram,
  firstSeed,
  freeAfter,
  fromBytes,
  ourCtlCommand,
  prefixEnd,
  show,
  skipWithout,
  toBytes,
} from '@etcd-ts/testkit'
import { SOON_MS, isOurs, startCluster } from '../common/cluster-faults.ts'
import { arbitraryMoment } from '../common/moments.ts'

const waits = count({ ci: 12, local: 8 })
const pauses = count({ ci: 4, local: 3 })
const GROUPS = 15
const SHORT_TTL = 2
/** The TTL for clients that must first join the queue, which takes a while on a busy machine. */
const WAITING_TTL = 5
/** The TTL of leases that a separate process keeps alive. */
const KEPT_TTL = 10
const LONG_TTL = 60
const PAUSE_MS = 4_000
/** How long a client waits for those before it in the queue. */
const LOCK_TIMEOUT_MS = 60_000
const UNKNOWN = 2
const CANCELLED = 1

const { LeaseGrant } = etcdserverpb.LeaseService
const { Lock, Unlock } = v3lockpb.LockService

const etcdctl = findProgram('etcdctl')
const skip = skipWithout(etcdctl, 'etcdctl') ?? false
const ctlCommands = [
  ["etcd's etcdctl", etcdctl === undefined ? undefined : [etcdctl]],
  ['our etcdctl', ourCtlCommand()],
] as const

void describe('locks', { concurrency: true }, () => {
  const scope = new ManualScope()
  const random = new SeededRandom(firstSeed)
  let cluster: ClusterProcess
  let clients: GrpcKvClient[]
  let leaseClients: LeaseClient[]

  after(() => scope.end())
  before(async () => {
    cluster = await startCluster(scope)
    clients = cluster.members.map(({ endpoint }) => new GrpcKvClient(endpoint))
    leaseClients = cluster.members.map(({ endpoint }) => new LeaseClient(endpoint))
    freeAfter(scope, () => {
      for (const client of [...clients, ...leaseClients]) client.close()
    })
  })

  async function lease(ttl: number): Promise<bigint> {
    const { ID } = await random.pick(clients).grpc.call(LeaseGrant, { TTL: BigInt(ttl) })
    return ID
  }

  /** Waits for a lock through any member. */
  async function lock(
    name: string,
    leaseId: bigint,
    options: CallOptions = {},
  ): Promise<{ key: string; revision: number }> {
    const { grpc } = random.pick(clients)
    const request = { name: toBytes(name), lease: leaseId }
    const { key, header } = await grpc.call(Lock, request, { timeoutMs: LOCK_TIMEOUT_MS, ...options })
    return { key: fromBytes(key), revision: header?.revision ?? 0 }
  }

  async function unlock(key: string): Promise<void> {
    await random.pick(clients).grpc.call(Unlock, { key: toBytes(key) })
  }

  async function kv<Call extends KvCall>(call: Call): Promise<Extract<KvResult, { kind: Call['kind'] }>> {
    // A member without a leader temporarily rejects reads, so retry.
    const answer = await eventually('an answer', SOON_MS, async () => {
      const { answer: given } = await random.pick(clients).call(call)
      return given.kind === 'error' && call.kind === 'range' ? undefined : given
    })
    assert.equal(answer.kind, call.kind, show(answer))
    return answer as Extract<KvResult, { kind: Call['kind'] }>
  }

  async function read(key: string, revision = 0): Promise<KeyValue | undefined> {
    return (await kv({ kind: 'range', key, revision: BigInt(revision) })).kvs[0]
  }

  /** The keys of the lock's holder and of those who wait for it, in their order. */
  async function queue(name: string): Promise<string[]> {
    const prefix = `${name}/`
    const call = {
      kind: 'range',
      key: prefix,
      rangeEnd: prefixEnd(prefix),
      sortOrder: 1,
      sortTarget: 2,
    } as const
    return (await kv(call)).kvs.map(({ key }) => key)
  }

  /** Waits until a client joins the queue. @returns its key; clients that were there before may have left */
  function joined(name: string, before: readonly string[] = []): Promise<string> {
    return eventually(`another key of ${name}`, SOON_MS, async () => {
      const last = (await queue(name)).at(-1)
      return last === undefined || before.includes(last) ? undefined : last
    })
  }

  function gone(name: string, key: string): Promise<true> {
    return eventually(`the end of ${key}`, SOON_MS, async () => {
      return (await queue(name)).includes(key) ? undefined : true
    })
  }

  // A client that loses its lease while it waits, or leaves, does not get the lock, and does not block the others.
  void test(`${waits} locks, each with a waiter whose lease ends and one that leaves (seed ${firstSeed})`, async (t) => {
    let lateWinners = 0
    const round = async (i: number): Promise<void> => {
      const name = `waits ${i}`
      const holder = await lock(name, await lease(LONG_TTL))
      const loser = lock(name, await lease(WAITING_TTL)).catch((error: unknown) => error)
      const loserKey = await joined(name, [holder.key])
      const leaving = new AbortController()
      const leaver = lock(name, await lease(LONG_TTL), { signal: leaving.signal }).catch(
        (error: unknown) => error,
      )
      const leaverKey = await joined(name, [holder.key, loserKey])
      const next = lock(name, await lease(LONG_TTL))
      await joined(name, [holder.key, loserKey, leaverKey])

      leaving.abort()
      const left = await leaver
      assert.ok(left instanceof GrpcError && left.code === CANCELLED, String(left))
      await gone(name, leaverKey)
      // Every other lock is released when the first waiter's lease is about to end.
      if (i % 2 === 0) await gone(name, loserKey)
      else await arbitraryMoment(random.below(WAITING_TTL * 1000))
      await unlock(holder.key)

      const lost = await loser
      if (lost instanceof GrpcError) {
        assert.deepEqual([lost.code, lost.text], [UNKNOWN, 'mutex: session is expired'])
        assert.ok(!(await queue(name)).includes(loserKey))
      } else {
        // etcd before 3.5 gives the lock to the client that has lost its lease.
        const won = lost as { key: string; revision: number }
        lateWinners += 1
        if (isOurs) assert.ok(await read(won.key, won.revision), 'it has the lock, and its key is gone')
      }
      const winner = await next
      assert.deepEqual(await queue(name), [winner.key])
      await unlock(winner.key)
    }
    await all(Array.from({ length: waits }, (_, i) => round(i)))
    t.diagnostic(`${lateWinners} got the lock just before their lease ended`)
  })

  // A client that was paused for longer than its lease believes that it still holds the lock. Writes that require the lock's
  // key are safe; others overwrite each other, which proves that the test can fail.
  void test(`${pauses} holders of locks are paused for longer than their lease (seed ${firstSeed})`, async (t) => {
    const made = { guarded: 0, unguarded: 0 }
    const counted = { guarded: 0, unguarded: 0 }
    /** On a busy machine a client may lose its lease while waiting, and then starts over. */
    const acquire = (name: string): Promise<{ held: KeyValue; keeper: LeaseKeeper }> => {
      return eventually(`the lock ${name}`, LOCK_TIMEOUT_MS, async () => {
        const leaseId = await lease(SHORT_TTL)
        const keeper = LeaseKeeper.start(t, { clients: leaseClients })
        keeper.keep({ leaseId, ttl: SHORT_TTL })
        try {
          const { key } = await lock(name, leaseId)
          const held = await read(key)
          if (held !== undefined) return { held, keeper }
        } catch (error) {
          await keeper.stop()
          throw error
        }
        await keeper.stop()
        return undefined
      })
    }
    const increment = async (name: string, tokens: number[], pauseMs: number): Promise<void> => {
      const { held, keeper } = await acquire(name)
      const { key, createRevision } = held
      if (pauseMs > 0) await keeper.stop()
      tokens.push(createRevision)
      const [guarded, unguarded] = await Promise.all([read(`${name} guarded`), read(`${name} unguarded`)])
      await arbitraryMoment(pauseMs)
      const next = (before: KeyValue | undefined): string => String(Number(before?.value ?? 0) + 1)
      const { succeeded } = await kv({
        kind: 'txn',
        compare: [
          { key, target: CompareTarget.create, result: CompareResult.equal, number: BigInt(createRevision) },
        ],
        success: [{ kind: 'put', key: `${name} guarded`, value: next(guarded) }],
        failure: [],
      })
      await kv({ kind: 'put', key: `${name} unguarded`, value: next(unguarded) })
      made.unguarded += 1
      if (succeeded) made.guarded += 1
      await keeper.stop()
      await unlock(key)
    }
    const group = async (i: number): Promise<void> => {
      const name = `counters ${i}`
      const tokens: number[] = []
      for (let pause = 0; pause * GROUPS + i < pauses; pause++) {
        const paused = increment(name, tokens, PAUSE_MS)
        await joined(name)
        const others = [1, 2].map(async () => {
          for (let turn = 0; turn < 3; turn++) await increment(name, tokens, 0)
        })
        await all([paused, ...others])
      }
      assert.deepEqual(
        tokens,
        [...new Set(tokens)].sort((a, b) => a - b),
        'tokens grow',
      )
      const [guarded, unguarded] = await Promise.all([read(`${name} guarded`), read(`${name} unguarded`)])
      counted.guarded += Number(guarded?.value)
      counted.unguarded += Number(unguarded?.value)
    }
    await all(Array.from({ length: Math.min(GROUPS, pauses) }, (_, i) => group(i)))
    assert.equal(counted.guarded, made.guarded, 'no guarded increment is lost')
    assert.ok(counted.unguarded < made.unguarded, 'unguarded increments are lost')
    t.diagnostic(
      `${made.guarded} guarded increments, none lost; of ${made.unguarded} others ` +
        `${made.unguarded - counted.unguarded} were lost`,
    )
  })

  for (const [title, words] of ctlCommands) {
    void test(
      `the lock goes on when who holds it or waits for it with ${title} is killed`,
      { skip: words === undefined ? skip : false },
      async (t) => {
        const name = `ctl ${title}`
        const start = (): Locker => Locker.start(t, words ?? [], cluster.endpoints, name)
        const holder = start()
        const holderKey = await joined(name)
        assert.equal(await holder.locked(), holderKey)
        const waiter = start()
        const waiterKey = await joined(name, [holderKey])
        const next = start()
        const nextKey = await joined(name, [holderKey, waiterKey])
        waiter.kill('SIGKILL')
        holder.kill('SIGKILL')
        assert.equal(await next.locked(), nextKey)
        await gone(name, waiterKey)
        // A client of the Lock service waits behind one that takes the lock with calls of its own.
        const last = lock(name, await lease(LONG_TTL))
        await joined(name, [nextKey])
        next.kill('SIGINT')
        await unlock((await last).key)
      },
    )
  }
})

/** Waits for all promises, and then throws the first error. */
async function all(work: readonly Promise<void>[]): Promise<void> {
  for (const result of await Promise.allSettled(work)) {
    if (result.status === 'rejected') throw result.reason
  }
}

/** `etcdctl lock`, which holds the lock until it is killed. */
class Locker {
  readonly #child: ChildProcess
  readonly #log = new OutputLog()

  private constructor(child: ChildProcess) {
    this.#child = child
    if (child.stdout !== null) this.#log.follow(child.stdout)
  }

  static start(scope: Scope, words: readonly string[], endpoints: readonly string[], name: string): Locker {
    const [command = '', ...rest] = words
    const child = spawn(
      command,
      [...rest, `--endpoints=${endpoints.join(',')}`, 'lock', `--ttl=${KEPT_TTL}`, name],
      {
        env: { ...cleanEnvironment(), ETCDCTL_API: '3' },
        stdio: ['ignore', 'pipe', 'inherit'],
      },
    )
    freeAfter(scope, () => void child.kill('SIGKILL'))
    return new Locker(child)
  }

  /** Waits for the lock. @returns its key */
  locked(): Promise<string> {
    return this.#log.waitFor(/./)
  }

  kill(signal: NodeJS.Signals): void {
    this.#child.kill(signal)
  }
}
