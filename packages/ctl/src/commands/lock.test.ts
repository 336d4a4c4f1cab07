/** Tests `lock` and `elect`, which use the same kind of queue. */
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { type AddressInfo, createServer, type Socket } from 'node:net'
import { test, type TestContext } from 'node:test'
import { errorTable, etcdserverpb, type mvccpb } from '@etcd-ts/api'
import type { StreamCall } from '@etcd-ts/grpc'
import { until } from '@etcd-ts/testkit'
import { run } from '../main.ts'
import { MemoryIo } from '../testing/memory-io.ts'
import { startStub, stubWatches, type StubMethod } from '../testing/stub-member.ts'

const { KVService, LeaseService } = etcdserverpb
const { LeaseKeepAlive } = LeaseService

const header = { clusterId: 5n, memberId: 6n, revision: 7, raftTerm: 2 }
const own = { key: Buffer.from('q/abc'), createRevision: 7, modRevision: 7, version: 1, lease: 0xabcn }
const other = { key: Buffer.from('q/1'), createRevision: 6, modRevision: 6, version: 1, lease: 1n }

interface Codec<Request, Response> {
  readonly path: string
  readonly request: { decode(bytes: Uint8Array): Request }
  readonly response: { encode(response: Response): Uint8Array }
}

/**
 * A stub member whose queue has `ahead`, if given, in front of the command. Only the command itself changes the
 * queue.
 */
class QueueMember {
  endpoint = ''
  /** The requested TTLs, in seconds. */
  readonly ttls: bigint[] = []
  readonly txns: etcdserverpb.TxnRequest[] = []
  readonly deleted: string[] = []
  /** Called when a lease is requested. */
  onGrant: () => void = () => undefined
  /** Whether the lease exists. */
  hasLease = true
  readonly watches = stubWatches([])
  readonly #renewals: StreamCall[] = []
  readonly #ahead: mvccpb.KeyValueInit | undefined
  #value: Uint8Array = Buffer.of()

  static async start(t: TestContext, ahead?: mvccpb.KeyValueInit): Promise<QueueMember> {
    const member = new QueueMember(ahead)
    // etcdctl exits with its command, but here a client that keeps renewing its lease would keep the test process
    // alive.
    t.after(() => member.#refuseRenewals())
    member.endpoint = await startStub(t, member.#methods())
    return member
  }

  private constructor(ahead: mvccpb.KeyValueInit | undefined) {
    this.#ahead = ahead
  }

  #methods(): readonly StubMethod[] {
    const unary = <Request, Response>(
      { path, request, response }: Codec<Request, Response>,
      respond: (request: Request) => Response,
    ): StubMethod => [
      path,
      {
        kind: 'unary',
        handle: (call, bytes) => call.respond(response.encode(respond(request.decode(Buffer.from(bytes))))),
      },
    ]
    const keepAlive: StubMethod = [
      LeaseKeepAlive.path,
      {
        kind: 'stream',
        handle: (call) => {
          this.#renewals.push(call)
          call.onMessage = () => {
            call.write(LeaseKeepAlive.response.encode({ ID: own.lease, TTL: this.hasLease ? 2n : 0n }))
          }
        },
      },
    ]
    return [
      unary(LeaseService.LeaseGrant, ({ TTL }) => {
        this.ttls.push(TTL)
        this.onGrant()
        return { header, ID: own.lease, TTL: 2n }
      }),
      keepAlive,
      unary(KVService.Txn, (request) => this.#txn(request)),
      unary(KVService.Range, ({ rangeEnd }) => this.#range(rangeEnd.length > 0)),
      unary(KVService.DeleteRange, ({ key }) => {
        this.deleted.push(Buffer.from(key).toString())
        return { header, deleted: 1 }
      }),
      this.watches.method,
    ]
  }

  #refuseRenewals(): void {
    const { code, text } = errorTable.permissionDenied
    for (const call of this.#renewals) call.end({ code, message: text })
  }

  #range(isOwnerWanted: boolean): etcdserverpb.RangeResponseInit {
    const mine = { ...own, value: this.#value }
    return { header, kvs: [isOwnerWanted ? (this.#ahead ?? mine) : mine], count: 1 }
  }

  #txn(request: etcdserverpb.TxnRequest): etcdserverpb.TxnResponseInit {
    this.txns.push(request)
    const responses = request.success.map(({ request }): etcdserverpb.ResponseOpInit => {
      if (request?.case === 'requestRange') {
        return { response: { case: 'responseRange', value: this.#range(true) } }
      }
      if (request?.case === 'requestPut') this.#value = request.value.value
      if (request?.case === 'requestDeleteRange') {
        this.deleted.push(Buffer.from(request.value.key).toString())
      }
      return {}
    })
    return { header, succeeded: true, responses }
  }
}

interface Running {
  readonly io: MemoryIo
  readonly exit: Promise<number>
}

function start({ endpoint }: QueueMember, ...args: readonly string[]): Running {
  const io = new MemoryIo({ ETCDCTL_ENDPOINTS: endpoint })
  return { io, exit: run(args, io) }
}

/** Sends a signal once `text` has been printed. @returns the exit code */
async function interrupt({ io, exit }: Running, text: string, signal: 'SIGINT' | 'SIGTERM'): Promise<number> {
  await until(() => io.stdout.includes(text))
  process.emit(signal)
  return exit
}

const ownJson = '"key":"cS9hYmM=","create_revision":7,"mod_revision":7,"version":1'
const response = KVService.Range.response.encode({ header, kvs: [own], count: 1 })

for (const { format, stdout } of [
  { format: 'simple', stdout: 'q/abc\n\n' },
  {
    format: 'json',
    stdout:
      '{"header":{"cluster_id":5,"member_id":6,"revision":7,"raft_term":2},' +
      `"kvs":[{${ownJson},"lease":2748}],"count":1}\n`,
  },
  {
    format: 'fields',
    stdout:
      '"ClusterID" : 5\n"MemberID" : 6\n"Revision" : 7\n"RaftTerm" : 2\n' +
      '"Key" : "q/abc"\n"CreateRevision" : 7\n"ModRevision" : 7\n"Version" : 1\n"Value" : ""\n"Lease" : 2748\n' +
      '"More" : false\n"Count" : 1\n',
  },
  { format: 'protobuf', stdout: Buffer.from(response).toString('latin1') },
]) {
  void test(`lock prints its key as ${format}, and unlocks when interrupted`, async (t) => {
    const member = await QueueMember.start(t)
    const lock = start(member, 'lock', 'q', '-w', format)
    await until(() => lock.io.stdout !== '')
    assert.deepEqual(member.deleted, [])
    assert.equal(await interrupt(lock, stdout, 'SIGINT'), 0)
    assert.deepEqual([lock.io.stdout, lock.io.stderr], [stdout, ''])
    assert.deepEqual(member.deleted, ['q/abc'])
    assert.deepEqual(member.ttls, [10n])
  })
}

for (const { args, ttl } of [
  { args: ['lock', 'q', '--ttl=3', 'true'], ttl: 3n },
  { args: ['lock', 'q', '--ttl=0', 'true'], ttl: 60n },
]) {
  void test(`the lease of ${args.join(' ')} has a TTL of ${ttl} seconds`, async (t) => {
    const member = await QueueMember.start(t)
    assert.equal(await start(member, ...args).exit, 0)
    assert.deepEqual(member.ttls, [ttl])
  })
}

for (const { how, script, code, stderr } of [
  {
    how: 'knows key and revision',
    script:
      'process.exit(process.env.ETCD_LOCK_KEY === "q/abc" && process.env.ETCD_LOCK_REV === "7" ? 0 : 9)',
    code: 0,
    stderr: '',
  },
  {
    how: 'fails with an exit code of its own',
    script: 'process.exit(7)',
    code: 7,
    stderr: 'Error: exit status 7\n',
  },
  {
    how: 'is killed',
    script: 'process.kill(process.pid, "SIGKILL")',
    code: 255,
    stderr: 'Error: signal: killed\n',
  },
]) {
  void test(`the lock is released after a program that ${how}`, async (t) => {
    const member = await QueueMember.start(t)
    const { io, exit } = start(member, 'lock', 'q', '--', process.execPath, '-e', script)
    assert.equal(await exit, code)
    assert.deepEqual([io.stdout, io.stderr], ['', stderr])
    assert.deepEqual(member.deleted, ['q/abc'])
  })
}

for (const args of [
  ['lock', 'q'],
  ['lock', 'q', 'true'],
  ['elect', 'q', 'me'],
]) {
  void test(`${args.join(' ')} leaves the queue when it is interrupted while it waits`, async (t) => {
    const member = await QueueMember.start(t, other)
    const { io, exit } = start(member, ...args)
    await until(() => member.watches.creations.length > 0)
    assert.equal(Buffer.from(member.watches.creations[0]!.key).toString(), 'q/1')
    process.emit('SIGTERM')
    assert.equal(await exit, 1)
    assert.deepEqual([io.stdout, io.stderr], ['', 'Error: context canceled\n'])
    assert.deepEqual(member.deleted, ['q/abc'])
  })
}

for (const args of [
  ['lock', 'q'],
  ['elect', 'q', 'me'],
]) {
  void test(`${args.join(' ')} takes no place in the queue when it is interrupted before`, async (t) => {
    const member = await QueueMember.start(t)
    member.onGrant = () => process.emit('SIGINT')
    const { io, exit } = start(member, ...args)
    assert.equal(await exit, 1)
    assert.equal(io.stdout, '')
    assert.match(io.stderr, /Error: context canceled\n$/)
    assert.deepEqual(member.txns, [])
  })
}

void test('lock can be interrupted while no member responds', async (t) => {
  const silent = createServer().listen(0, '127.0.0.1')
  t.after(() => silent.close())
  const asked = new Promise<Socket>((resolve) => silent.once('connection', resolve))
  await once(silent, 'listening')
  const { port } = silent.address() as AddressInfo
  const io = new MemoryIo({ ETCDCTL_ENDPOINTS: `127.0.0.1:${port}` })
  const exit = run(['--user', 'me:pw', 'lock', 'q'], io)
  const socket = await asked
  t.after(() => socket.destroy())
  process.emit('SIGINT')
  assert.equal(await exit, 1)
  assert.equal(io.stderr, 'Error: context canceled\n')
})

for (const { args, stderr } of [
  { args: ['lock', 'q'], stderr: 'Error: session expired\n' },
  { args: ['elect', 'q', 'me'], stderr: 'Error: elect: session expired\n' },
]) {
  void test(`${args.join(' ')} ends when its lease is gone`, async (t) => {
    const member = await QueueMember.start(t)
    const { io, exit } = start(member, ...args)
    await until(() => io.stdout !== '')
    member.hasLease = false
    assert.equal(await exit, 1)
    assert.equal(io.stderr, stderr)
  })
}

void test('elect shows key and proposal, and resigns only what it was elected to', async (t) => {
  const member = await QueueMember.start(t)
  const elect = start(member, 'elect', 'q', 'me')
  assert.equal(await interrupt(elect, 'me', 'SIGTERM'), 0)
  assert.deepEqual([elect.io.stdout, elect.io.stderr], ['q/abc\nme\n', ''])
  assert.deepEqual(member.ttls, [60n])
  assert.deepEqual(member.txns.at(-1)!.compare[0]!.targetUnion, { case: 'createRevision', value: 7n })
  assert.deepEqual(member.deleted, ['q/abc'])
})

void test('elect -l prints the leader without campaigning, until interrupted', async (t) => {
  const member = await QueueMember.start(t, { ...other, value: Buffer.from('they') })
  const elect = start(member, 'elect', '-l', 'q')
  await until(() => member.watches.creations.length > 0)
  assert.equal(await interrupt(elect, 'they', 'SIGINT'), 0)
  assert.deepEqual([elect.io.stdout, elect.io.stderr], ['q/1\nthey\n', ''])
  assert.deepEqual([member.ttls, member.txns], [[], []])
})
