// The responses on a watch stream, message by message, for our server, our gRPC proxy and etcd.
import assert from 'node:assert/strict'
import { after, before, describe, test } from 'node:test'
import { type etcdserverpb as pb, etcdserverpb, mvccpb } from '@etcd-ts/api'
import {
  GrpcClient,
  type GrpcStream,
  ManualScope,
  ServerProcess,
  eventually,
  freeAfter,
  ourServer,
} from '@etcd-ts/testkit'
import { oracle, skipWithoutOracle } from '../common/oracle.ts'
import { startGrpcProxy } from '../common/proxies.ts'

const { KVService, WatchService } = etcdserverpb
const { NOPUT, NODELETE } = etcdserverpb.FilterType
const bytes = (text: string): Uint8Array => Buffer.from(text, 'latin1')
const text = (part: Uint8Array): string => Buffer.from(part).toString('latin1')

/** A case's fixture: an empty store, with revisions counted from the start of the case. */
class Session {
  readonly #client: GrpcClient
  readonly base: number
  readonly #stream: GrpcStream<pb.WatchRequestInit, pb.WatchResponse>
  readonly #received: string[] = []
  #checked = 0

  constructor(client: GrpcClient, base: number) {
    this.#client = client
    this.base = base
    this.#stream = client.open(WatchService.Watch, (response) => this.#received.push(this.#show(response)))
  }

  /** `#ID +REVISION` and the rest of the response. */
  #show(response: pb.WatchResponse): string {
    const { header, watchId, created, canceled, compactRevision, cancelReason, fragment, events } = response
    assert.ok(header !== undefined && header.clusterId > 0n && header.memberId > 0n && header.raftTerm > 0)
    const words = [`#${watchId}`, header.revision === 0 ? '0' : this.#relative(header.revision)]
    if (created) words.push('created')
    if (canceled) words.push('canceled')
    if (compactRevision !== 0) words.push(`compacted ${this.#relative(compactRevision)}`)
    if (cancelReason !== '') words.push(cancelReason)
    if (fragment) words.push('fragment')
    for (const { type, kv, prevKv } of events) {
      const { key, value, modRevision, createRevision, version } = kv!
      const at = this.#relative(modRevision)
      if (type === mvccpb.EventType.PUT)
        words.push(`${text(key)}=${text(value)}@${this.#relative(createRevision)}${at}v${version}`)
      else {
        assert.deepEqual([value.length, createRevision, version], [0, 0, 0])
        words.push(`-${text(key)}@${at}`)
      }
      if (prevKv !== undefined) words.push(`(${text(prevKv.value)}@${this.#relative(prevKv.modRevision)})`)
    }
    return words.join(' ')
  }

  #relative(revision: number): string {
    return `+${revision - this.base}`
  }

  create(request: pb.WatchCreateRequestInit & { on?: string; to?: string; from?: number }): void {
    const { on = '', to = '', from, ...value } = request
    this.#stream.send({
      requestUnion: {
        case: 'createRequest',
        value: {
          key: bytes(on),
          rangeEnd: bytes(to),
          ...(from === undefined ? {} : { startRevision: BigInt(this.base + from) }),
          ...value,
        },
      },
    })
  }

  cancel(watchId: bigint): void {
    this.#stream.send({ requestUnion: { case: 'cancelRequest', value: { watchId } } })
  }

  progress(): void {
    this.#stream.send({ requestUnion: { case: 'progressRequest', value: {} } })
  }

  /** Neither of the requests there are. */
  nothing(): void {
    this.#stream.send({})
  }

  halfClose(): void {
    this.#stream.halfClose()
  }

  async put(key: string, value: string): Promise<void> {
    await this.#client.call(KVService.Put, { key: bytes(key), value: bytes(value) })
  }

  async deleteRange(key: string, to = ''): Promise<void> {
    await this.#client.call(KVService.DeleteRange, { key: bytes(key), rangeEnd: bytes(to) })
  }

  async txn(...operations: pb.RequestOpInit[]): Promise<void> {
    await this.#client.call(KVService.Txn, { success: operations })
  }

  async compact(at: number): Promise<void> {
    await this.#client.call(KVService.Compact, { revision: BigInt(this.base + at), physical: true })
  }

  /** Waits for the next responses, and compares them with `expected`. */
  async expect(...expected: string[]): Promise<void> {
    const upTo = this.#checked + expected.length
    await eventually(`${expected.length} answers`, 120_000, () =>
      Promise.resolve(this.#received.length >= upTo ? true : undefined),
    ).catch((error: unknown) => {
      assert.deepEqual(this.#received.slice(this.#checked), expected)
      throw error
    })
    assert.deepEqual(this.#received.slice(this.#checked, upTo), expected)
    this.#checked = upTo
  }

  /** Asserts that there were no other responses. */
  async end(): Promise<void> {
    this.create({ on: 'nobody', watchId: 999n })
    await eventually('the last watcher', 120_000, () =>
      Promise.resolve(this.#received.at(-1)?.startsWith('#999') === true ? true : undefined),
    )
    assert.equal(this.#received.length, this.#checked + 1, this.#received.slice(this.#checked).join('\n'))
    this.close()
  }

  close(): void {
    this.#stream.cancel()
  }
}

const putOp = (key: string, value: string): pb.RequestOpInit => ({
  request: { case: 'requestPut', value: { key: bytes(key), value: bytes(value) } },
})
const deleteOp = (key: string, to = ''): pb.RequestOpInit => ({
  request: { case: 'requestDeleteRange', value: { key: bytes(key), rangeEnd: bytes(to) } },
})

interface Case {
  readonly name: string
  readonly run: (session: Session) => Promise<void>
}

const cases: readonly Case[] = [
  {
    name: 'puts, deletions and transactions arrive one by one',
    async run(s) {
      s.create({ on: 'a', to: 'z' })
      await s.expect('#0 +0 created')
      await s.put('a', '1')
      await s.expect('#0 +1 a=1@+1+1v1')
      await s.put('a', '2')
      await s.expect('#0 +2 a=2@+1+2v2')
      await s.deleteRange('a')
      await s.expect('#0 +3 -a@+3')
      await s.deleteRange('a')
      await s.txn(putOp('c', '3'), putOp('b', ''), putOp('~', 'out of range'))
      await s.expect('#0 +4 c=3@+4+4v1 b=@+4+4v1')
      await s.txn(deleteOp('b', 'z'), putOp('a', '4'), deleteOp('d'))
      await s.expect('#0 +5 -b@+5 -c@+5 a=4@+5+5v1')
    },
  },
  {
    name: 'history, followed by new events',
    async run(s) {
      await s.put('a', '1')
      await s.put('b', '1')
      await s.txn(putOp('a', '2'), putOp('b', '2'))
      await s.deleteRange('a')
      s.create({ on: 'a', from: 2 })
      await s.expect('#0 +4 created', '#0 +4 a=2@+1+3v2 -a@+4')
      await s.put('a', '3')
      await s.expect('#0 +5 a=3@+5+5v1')
    },
  },
  {
    name: 'a start in the future',
    async run(s) {
      s.create({ on: 'a', from: 3 })
      await s.expect('#0 +0 created')
      for (const value of ['1', '2', '3', '4']) await s.put('a', value)
      await s.expect('#0 +3 a=3@+1+3v3', '#0 +4 a=4@+1+4v4')
    },
  },
  {
    name: 'a start beyond all revisions',
    async run(s) {
      s.create({ on: 'a', startRevision: 2n ** 63n - 1n })
      await s.expect('#0 +0 created')
      await s.put('a', '1')
    },
  },
  {
    name: 'previous pairs, for watchers that ask for them',
    async run(s) {
      await s.put('a', '1')
      s.create({ on: 'a', to: 'c', from: 1, prevKv: true })
      await s.expect('#0 +1 created', '#0 +1 a=1@+1+1v1')
      await s.put('a', '2')
      await s.expect('#0 +2 a=2@+1+2v2 (1@+1)')
      await s.txn(putOp('b', '3'), putOp('a', '4'))
      await s.expect('#0 +3 b=3@+3+3v1 a=4@+1+3v3 (2@+2)')
      await s.deleteRange('a', 'z')
      await s.expect('#0 +4 -a@+4 (4@+3) -b@+4 (3@+3)')
      await s.put('a', '5')
      await s.expect('#0 +5 a=5@+5+5v1')
    },
  },
  {
    name: 'an empty key is one zero byte, and an end of one zero byte is open',
    async run(s) {
      s.create({ to: '\0' })
      s.create({ on: 'b', to: '\0' })
      s.create({})
      await s.expect('#0 +0 created', '#1 +0 created', '#2 +0 created')
      await s.put('a', '1')
      await s.expect('#0 +1 a=1@+1+1v1')
      s.cancel(0n)
      await s.expect('#0 +1 canceled')
      await s.put('\0', '2')
      await s.expect('#2 +2 \0=2@+2+2v1')
      await s.put('\xff', '3')
      await s.expect('#1 +3 \xff=3@+3+3v1')
    },
  },
  {
    name: 'an empty range is refused',
    async run(s) {
      s.create({ on: 'b', to: 'a' })
      s.create({ on: 'b', to: 'b' })
      s.create({ on: 'b', to: 'b\0' })
      const refused = '#-1 +0 created canceled mvcc: watcher range is empty'
      await s.expect(refused, refused, '#0 +0 created')
    },
  },
  {
    name: 'ids chosen by the client and by the server',
    async run(s) {
      s.create({ watchId: 1n })
      s.create({ watchId: -5n })
      s.create({ watchId: 2n ** 63n - 1n })
      s.create({})
      s.create({})
      await s.expect('#1 +0 created', '#-5 +0 created', '#9223372036854775807 +0 created', '#0 +0 created', '#2 +0 created') // prettier-ignore
      s.create({ watchId: -5n })
      await s.expect('#-1 +0 created canceled mvcc: duplicate watch ID provided on the WatchStream')
      s.cancel(2n)
      s.cancel(-5n)
      s.cancel(0n)
      await s.expect('#2 +0 canceled', '#-5 +0 canceled', '#0 +0 canceled')
      s.cancel(2n)
      s.cancel(77n)
      s.create({})
      s.create({ watchId: -5n })
      await s.expect('#3 +0 created', '#-5 +0 created')
    },
  },
  {
    name: 'a start before the compacted revision is refused, a start at it is not',
    async run(s) {
      for (const value of ['1', '2', '3']) await s.put('a', value)
      await s.deleteRange('a')
      await s.put('b', '5')
      await s.compact(4)
      s.create({ on: 'a', from: 3 })
      await s.expect('#0 +5 created', '#0 0 canceled compacted +4')
      s.create({ on: 'a', watchId: 7n, from: 5 })
      await s.expect('#7 +5 created')
      // The id stays taken until the client cancels the watcher.
      s.create({})
      await s.expect('#1 +5 created')
      s.cancel(0n)
      await s.expect('#0 +5 canceled')
      s.cancel(0n)
    },
  },
  {
    name: 'the deletion at the compacted revision is reported',
    async run(s) {
      for (const value of ['1', '2']) await s.put('a', value)
      await s.deleteRange('a')
      await s.put('a', '4')
      await s.compact(3)
      s.create({ on: 'a', from: 3, prevKv: true })
      await s.expect('#0 +4 created', '#0 +4 -a@+3 a=4@+4+4v1')
    },
  },
  {
    name: 'a negative start is refused',
    async run(s) {
      s.create({ on: 'a', startRevision: -1n })
      await s.expect('#-1 +0 created canceled etcdserver: mvcc: required revision has been compacted')
    },
  },
  {
    name: 'filters',
    async run(s) {
      s.create({ on: 'a', filters: [NOPUT] })
      s.create({ on: 'b', filters: [NODELETE, NODELETE, 9 as typeof NOPUT] })
      s.create({ on: 'c', filters: [NOPUT, NODELETE] })
      await s.expect('#0 +0 created', '#1 +0 created', '#2 +0 created')
      for (const key of ['a', 'b', 'c']) await s.put(key, '1')
      await s.expect('#1 +2 b=1@+2+2v1')
      for (const key of ['b', 'c', 'a']) await s.deleteRange(key)
      await s.expect('#0 +6 -a@+6')
    },
  },
  {
    name: 'progress is reported after all events',
    async run(s) {
      s.progress()
      s.create({ on: 'a' })
      await s.expect('#0 +0 created')
      s.progress()
      await s.expect('#-1 +0')
      await s.put('x', '1')
      s.progress()
      await s.expect('#-1 +1')
      await s.put('a', '2')
      await s.expect('#0 +2 a=2@+2+2v1')
      s.progress()
      await s.expect('#-1 +2')
    },
  },
  {
    name: 'no progress beside a watcher of the future, or one that a compaction has ended',
    async run(s) {
      s.create({ on: 'a' })
      s.create({ on: 'a', from: 2 })
      await s.expect('#0 +0 created', '#1 +0 created')
      s.progress()
      await s.put('x', '1')
      await s.put('x', '2')
      s.progress()
      await s.expect('#-1 +2')
      await s.compact(2)
      s.create({ on: 'a', from: 1 })
      await s.expect('#2 +2 created', '#2 0 canceled compacted +2')
      s.progress()
      s.cancel(2n)
      await s.expect('#2 +2 canceled')
      s.progress()
      await s.expect('#-1 +2')
    },
  },
  {
    name: 'empty requests are ignored',
    async run(s) {
      s.nothing()
      s.create({ on: 'a' })
      await s.expect('#0 +0 created')
    },
  },
]

for (const [side, program] of [
  ['ours', ourServer()],
  ['ours behind the gRPC proxy', ourServer()],
  ['etcd', oracle],
] as const) {
  void describe(side, { skip: program === oracle && skipWithoutOracle }, () => {
    const scope = new ManualScope()
    let client: GrpcClient
    before(async () => {
      const server = await ServerProcess.start(scope, { program })
      client = new GrpcClient(
        side.endsWith('proxy') ? await startGrpcProxy(scope, [server]) : server.endpoint,
      )
      freeAfter(scope, () => client.close())
    })
    after(() => scope.end())

    const open = async (): Promise<Session> => {
      const everything = { key: bytes('\0'), rangeEnd: bytes('\0') }
      const { header } = await client.call(KVService.DeleteRange, everything)
      return new Session(client, header!.revision)
    }

    for (const { name, run } of cases) {
      void test(name, async () => {
        const session = await open()
        await run(session)
        await session.end()
      })
    }

    void test('a client that closes its side still receives events', async () => {
      const session = await open()
      session.create({ on: 'a' })
      session.halfClose()
      await session.expect('#0 +0 created')
      await session.put('a', '1')
      await session.expect('#0 +1 a=1@+1+1v1')
      session.close()
    })
  })
}
