// Unusual requests on a watch stream, of ours and of real etcd.
import assert from 'node:assert/strict'
import { after, before, describe, test } from 'node:test'
import { etcdserverpb } from '@etcd-ts/api'
import {
  GrpcKvClient,
  type KvCall,
  ManualScope,
  ServerProcess,
  type WatchAnswer,
  type WatchAsk,
  askForProgress,
  freeAfter,
  show,
  toBytes,
  watchCancel,
  watchCreate,
} from '@etcd-ts/testkit'
import { ours } from '../common/mixed-programs.ts'
import { oracle, skipWithoutOracle } from '../common/oracle.ts'
import { RawWatchStream } from './raw-watch-stream.ts'

const EVERYTHING = { key: '\0', rangeEnd: '\0' }
const MARK = 1000n
const { FilterType } = etcdserverpb
const duplicate = 'mvcc: duplicate watch ID provided on the WatchStream'
const emptyRange = 'mvcc: watcher range is empty'
const compactedRevision = 'etcdserver: mvcc: required revision has been compacted'

/** A server, and one stream per case, whose responses are recorded as short lines. */
class Case {
  readonly #kv: GrpcKvClient
  readonly #stream: RawWatchStream
  /** The store's revision at the start of the case; the lines count from there. */
  readonly now: number
  #marks = 0

  constructor(kv: GrpcKvClient, stream: RawWatchStream, now: number) {
    this.#kv = kv
    this.#stream = stream
    this.now = now
  }

  /** Sends requests sequentially. */
  async call(...calls: readonly KvCall[]): Promise<void> {
    for (const call of calls) {
      const { answer } = await this.#kv.call(call)
      assert.notEqual(answer.kind, 'error', show(answer))
    }
  }

  put(...keys: readonly string[]): Promise<void> {
    return this.call(...keys.map((key): KvCall => ({ kind: 'put', key, value: '' })))
  }

  async compact(revision: number): Promise<void> {
    await this.call({ kind: 'compact', revision: BigInt(revision), physical: true })
  }

  /** Creates watchers, and waits for the responses. */
  async create(...asks: readonly WatchAsk[]): Promise<void> {
    const count = (): number => this.#stream.answers.filter(({ created }) => created).length
    const before = count()
    for (const ask of asks) this.#stream.send(watchCreate(ask))
    await this.#stream.until('the answers', () => count() >= before + asks.length)
  }

  send(request: etcdserverpb.WatchRequestInit): void {
    this.#stream.send(request)
  }

  halfClose(): void {
    this.#stream.stream.halfClose()
  }

  /** Waits for as many lines. */
  lines(count: number): Promise<void> {
    return this.#stream.until(`${count} lines`, () => this.told.length >= count)
  }

  /** Waits until the requests so far have been handled: a watcher requested now is created after them. */
  async mark(): Promise<void> {
    await this.create({ key: 'mark', watchId: MARK + BigInt(this.#marks++) })
  }

  get told(): string[] {
    return this.#stream.answers
      .filter(({ watchId }) => watchId < MARK)
      .flatMap((answer) => linesOf(answer, this.now))
  }
}

function linesOf(answer: WatchAnswer, now: number): string[] {
  const { watchId, revision, created, canceled, compactRevision, cancelReason, events } = answer
  const at = (at: number): string => (at === 0 ? 'none' : `+${at - now}`)
  const who = `${watchId}${answer.fragment ? ' in parts' : ''}`
  if (events.length > 0) {
    return events.map(({ kind, kv, prevKv }) => {
      const before = prevKv === undefined ? '' : ` after ${at(prevKv.modRevision)}`
      return `${who} ${kind} ${kv.key} ${at(kv.modRevision)}${before}`
    })
  }
  const why = `${cancelReason === '' ? '' : ` "${cancelReason}"`}${compactRevision === 0 ? '' : ` compacted ${at(compactRevision)}`}`
  const what = [created ? 'created' : '', canceled ? 'canceled' : ''].filter((word) => word !== '').join(' ')
  return [`${who} ${what === '' ? 'progress' : what} ${at(revision)}${why}`]
}

interface Row {
  readonly name: string
  readonly run: (c: Case) => Promise<void>
  readonly told: readonly string[]
  /** Whether the lines of different watchers may come in any order. */
  readonly anyOrder?: boolean
}

const rows: readonly Row[] = [
  {
    name: 'the server gives ids in ascending order, and none twice',
    async run(c) {
      await c.create({ key: 'a' }, { key: 'a' })
      c.send(watchCancel(0n))
      await c.create({ key: 'a' })
    },
    told: ['0 created +0', '1 created +0', '0 canceled +0', '2 created +0'],
  },
  {
    name: 'the server skips ids that the client has taken',
    async run(c) {
      await c.create({ key: 'a', watchId: 1n }, { key: 'a' }, { key: 'a' }, { key: 'a' })
    },
    told: ['1 created +0', '0 created +0', '2 created +0', '3 created +0'],
  },
  {
    name: 'an id twice',
    async run(c) {
      await c.create({ key: 'a', watchId: 7n }, { key: 'b', watchId: 7n })
      await c.put('b', 'a')
      await c.lines(3)
    },
    told: ['7 created +0', `-1 created canceled +0 "${duplicate}"`, '7 put a +2'],
  },
  {
    name: 'an id twice, canceled in between',
    async run(c) {
      await c.create({ key: 'a', watchId: 7n })
      c.send(watchCancel(7n))
      await c.create({ key: 'b', watchId: 7n })
    },
    told: ['7 created +0', '7 canceled +0', '7 created +0'],
  },
  {
    name: 'negative ids',
    async run(c) {
      await c.create({ key: 'a', watchId: -1n }, { key: 'b', watchId: -5n })
      await c.put('a', 'b')
      await c.lines(4)
    },
    told: ['-1 created +0', '-5 created +0', '-1 put a +1', '-5 put b +2'],
  },
  {
    name: 'an empty range',
    async run(c) {
      await c.create({ key: 'b', rangeEnd: 'a' }, { key: 'a', rangeEnd: 'a' }, { key: '', rangeEnd: '\0' })
    },
    told: [
      `-1 created canceled +0 "${emptyRange}"`,
      `-1 created canceled +0 "${emptyRange}"`,
      '0 created +0',
    ],
  },
  {
    name: 'an empty range with an id that is taken',
    async run(c) {
      await c.create({ key: 'a', watchId: 7n }, { key: 'b', rangeEnd: 'a', watchId: 7n })
    },
    told: ['7 created +0', `-1 created canceled +0 "${emptyRange}"`],
  },
  {
    name: 'an empty key with an open end means all keys',
    async run(c) {
      await c.create({ key: '', rangeEnd: '\0' })
      await c.put('\0', '\xff\xff')
      await c.lines(3)
    },
    told: ['0 created +0', '0 put \0 +1', '0 put \xff\xff +2'],
  },
  {
    name: 'an empty key without an end means the first key',
    async run(c) {
      await c.create({ key: '' })
      await c.put('a', '\0')
      await c.lines(2)
    },
    told: ['0 created +0', '0 put \0 +2'],
  },
  {
    name: 'a negative revision',
    async run(c) {
      await c.put('a')
      await c.create({ key: 'a', startRevision: -1 }, { key: 'a', startRevision: -Number.MAX_SAFE_INTEGER })
      await c.put('a')
    },
    told: [`-1 created canceled +1 "${compactedRevision}"`, `-1 created canceled +1 "${compactedRevision}"`],
  },
  {
    name: 'a revision far in the future',
    async run(c) {
      await c.create(
        { key: 'a', startRevision: Number.MAX_SAFE_INTEGER },
        { key: 'a', startRevision: c.now + 2 },
      )
      await c.put('a', 'a', 'a')
      await c.lines(4)
    },
    told: ['0 created +0', '1 created +0', '1 put a +2', '1 put a +3'],
  },
  {
    name: 'a start at the present revision, and at the next one',
    async run(c) {
      await c.put('a')
      await c.create({ key: 'a', startRevision: c.now + 1 })
      await c.lines(2)
      await c.create({ key: 'a', startRevision: c.now + 2 })
      await c.mark()
    },
    told: ['0 created +1', '0 put a +1', '1 created +1'],
  },
  {
    name: 'filters for puts and deletes',
    anyOrder: true,
    async run(c) {
      const { NOPUT, NODELETE } = FilterType
      const unknown = 9 as etcdserverpb.FilterType
      const lists = [[NOPUT], [NODELETE], [NOPUT, NODELETE], [unknown], [NODELETE, unknown, NODELETE]]
      for (const filters of lists) {
        const value = { key: toBytes('a'), filters }
        c.send({ requestUnion: { case: 'createRequest', value } })
      }
      await c.mark()
      await c.put('a')
      await c.lines(8)
      await c.call({ kind: 'deleteRange', key: 'a' })
      await c.lines(10)
    },
    told: [
      ...[0, 1, 2, 3, 4].map((id) => `${id} created +0`),
      ...[1, 3, 4].map((id) => `${id} put a +1`),
      ...[0, 3].map((id) => `${id} delete a +2`),
    ],
  },
  {
    name: 'canceling an unknown watcher',
    async run(c) {
      c.send(watchCancel(5n))
      c.send(watchCancel(-1n))
      await c.create({ key: 'a' })
      c.send(watchCancel(0n))
      c.send(watchCancel(0n))
      await c.mark()
    },
    told: ['0 created +0', '0 canceled +0'],
  },
  {
    name: 'an empty request',
    async run(c) {
      c.send({})
      await c.create({ key: 'a' })
    },
    told: ['0 created +0'],
  },
  {
    name: 'after the client has closed its side',
    async run(c) {
      await c.create({ key: 'a' })
      c.halfClose()
      await c.put('a', 'b', 'a')
      await c.lines(3)
    },
    told: ['0 created +0', '0 put a +1', '0 put a +3'],
  },
  {
    name: 'previous pairs',
    async run(c) {
      await c.call({ kind: 'deleteRange', key: 'a' })
      await c.create({ key: 'a', prevKv: true })
      await c.put('a', 'a')
      await c.call({ kind: 'deleteRange', key: 'a' })
      await c.put('a')
      await c.lines(5)
    },
    told: ['0 created +1', '0 put a +2', '0 put a +3 after +2', '0 delete a +4 after +3', '0 put a +5'],
  },
  {
    name: 'the events of a txn keep the order of its operations',
    async run(c) {
      await c.call({ kind: 'deleteRange', key: '\0', rangeEnd: '\0' })
      await c.put('d')
      await c.create({ ...EVERYTHING, prevKv: true })
      const success = [
        { kind: 'put', key: 'c', value: '' },
        { kind: 'deleteRange', key: 'd' },
        { kind: 'put', key: 'a', value: '' },
      ] as const
      await c.call({ kind: 'txn', compare: [], success, failure: [] })
      await c.lines(4)
    },
    told: ['0 created +2', '0 put c +3', '0 delete d +3 after +2', '0 put a +3'],
  },
  {
    name: 'a txn that deletes a key and puts it again, which is possible with an open end',
    async run(c) {
      await c.call({ kind: 'deleteRange', key: '\0', rangeEnd: '\0' })
      await c.put('a', 'b')
      await c.create({ ...EVERYTHING, prevKv: true })
      const success = [
        { kind: 'deleteRange', key: 'a', rangeEnd: '\0' },
        { kind: 'put', key: 'a', value: '' },
      ] as const
      await c.call({ kind: 'txn', compare: [], success, failure: [] })
      await c.lines(4)
      await c.create({ ...EVERYTHING, prevKv: true, startRevision: c.now + 4 })
      await c.lines(8)
    },
    told: [
      '0 created +3',
      '0 delete a +4 after +2',
      '0 delete b +4 after +3',
      '0 put a +4',
      '1 created +4',
      '1 delete a +4 after +2',
      '1 delete b +4 after +3',
      '1 put a +4',
    ],
  },
  {
    name: 'progress, with an event before it',
    async run(c) {
      await c.create({ key: 'a' }, { key: 'b' })
      await c.put('a')
      await c.lines(3)
      c.send(askForProgress)
      await c.lines(4)
    },
    told: ['0 created +0', '1 created +0', '0 put a +1', '-1 progress +1'],
  },
  {
    name: 'progress without watchers',
    async run(c) {
      c.send(askForProgress)
      await c.mark()
    },
    told: [],
  },
  {
    name: 'progress with a watcher of the future',
    async run(c) {
      await c.create({ key: 'a' }, { key: 'a', startRevision: c.now + 100 })
      c.send(askForProgress)
      await c.mark()
    },
    told: ['0 created +0', '1 created +0'],
  },
  {
    name: 'a compacted watcher keeps its id until the client cancels it',
    async run(c) {
      await c.put('a', 'a', 'a')
      await c.compact(c.now + 2)
      await c.create({ key: 'a', startRevision: c.now + 1, watchId: 7n })
      await c.lines(2)
      await c.create({ key: 'a', watchId: 7n })
      c.send(watchCancel(7n))
      await c.create({ key: 'b', watchId: 7n }, { key: 'a', startRevision: c.now + 2 })
      await c.lines(8)
    },
    told: [
      '7 created +3',
      '7 canceled none compacted +2',
      `-1 created canceled +3 "${duplicate}"`,
      '7 canceled +3',
      '7 created +3',
      '0 created +3',
      '0 put a +2',
      '0 put a +3',
    ],
  },
  {
    name: 'a compacted watcher holds up progress until the client cancels it',
    async run(c) {
      await c.put('a')
      await c.compact(c.now + 1)
      await c.create({ key: 'a', startRevision: c.now })
      await c.lines(2)
      await c.create({ key: 'b' })
      c.send(askForProgress)
      c.send(watchCancel(0n))
      await c.mark()
      c.send(askForProgress)
      await c.mark()
    },
    told: ['0 created +1', '0 canceled none compacted +1', '1 created +1', '0 canceled +1', '-1 progress +1'],
  },
]

for (const program of [ours, oracle]) {
  const skip = program === oracle && skipWithoutOracle
  void describe(`unusual requests for watchers, ${program.title}`, { skip }, () => {
    const scope = new ManualScope()
    let server: ServerProcess
    let kv: GrpcKvClient

    before(async () => {
      server = await ServerProcess.start(scope, { program })
      kv = new GrpcKvClient(server.endpoint)
      freeAfter(scope, () => kv.close())
    })
    after(() => scope.end())

    for (const { name, run, told, anyOrder } of rows) {
      void test(name, async (t) => {
        const { header } = await kv.grpc.call(etcdserverpb.MaintenanceService.Status, {})
        const c = new Case(kv, new RawWatchStream(t, server.endpoint), header?.revision ?? 0)
        await run(c)
        if (anyOrder) assert.deepEqual(c.told.toSorted(), told.toSorted())
        else assert.deepEqual(c.told, told)
      })
    }

    void test('a malformed request ends the stream', async () => {
      const garbage = Uint8Array.of(0x0a, 0xff)
      const { code, messages } = await kv.grpc.stream(etcdserverpb.WatchService.Watch.path, garbage, 10_000)
      assert.deepEqual({ code, messages }, { code: 13, messages: [] })
    })
  })
}
