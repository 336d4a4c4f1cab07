import assert from 'node:assert/strict'
import { test } from 'node:test'
import { KvModel } from '../model/kv-model.ts'
import type { KeyValue, KvCall } from '../model/kv-types.ts'
import { type StoreRevision, newestRevision } from './revision-order.ts'
import { SeededRandom } from '../base/seeded-random.ts'
import { HistoryError } from './history-error.ts'
import { type WatchCheckOptions, checkWatches } from './watch-check.ts'
import { type WatchAnswer, type WatchAsk, type WatchEvent, type WatchLife, wants } from './watch-history.ts'
import { WatchTruth } from './watch-truth.ts'

/** What these calls made of a new store, in the model. */
function storeOf(calls: readonly KvCall[]): StoreRevision[] {
  const model = new KvModel()
  const store: StoreRevision[] = []
  for (const call of calls) {
    model.call(call)
    if (model.revision > (store.at(-1)?.revision ?? 1)) store.push(newestRevision(model))
  }
  return store
}

const put = (key: string, value: string): Extract<KvCall, { kind: 'put' }> => ({ kind: 'put', key, value })
const success = [put('c', '4'), put('a', '4'), { kind: 'deleteRange', key: 'b' } as const]
const truth = new WatchTruth(
  storeOf([
    put('a', '2'),
    put('b', '3'),
    { kind: 'txn', compare: [], success, failure: [] },
    put('b', '5'),
    { kind: 'deleteRange', key: 'a' },
    put('c', '7'),
    put('a', '8'),
  ]),
)
const LAST = 8
const everything = { key: '\0', rangeEnd: '\0' }

const answer = (more: Partial<WatchAnswer>): WatchAnswer => ({
  receivedMs: 100,
  revision: LAST,
  watchId: 0n,
  created: false,
  canceled: false,
  compactRevision: 0,
  cancelReason: '',
  fragment: false,
  events: [],
  ...more,
})
const created = (revision = LAST): WatchAnswer => answer({ created: true, revision })
const progress = (revision: number): WatchAnswer => answer({ revision })
const canceled = (compactRevision = 0): WatchAnswer => answer({ canceled: true, compactRevision })

/** The events of these revisions that `ask` wants, as they have to be told. */
function eventsOf(ask: WatchAsk, from: number, to = from): WatchEvent[] {
  return truth.events
    .filter((event) => event.kv.modRevision >= from && event.kv.modRevision <= to && wants(ask, event))
    .map(({ kind, kv, prevKv }) => ({ kind, kv, prevKv: ask.prevKv ? prevKv : undefined }))
}

const told = (ask: WatchAsk, from: number, to = from): WatchAnswer =>
  answer({ revision: to, events: eventsOf(ask, from, to) })

interface Planted {
  readonly name: string
  readonly lives: readonly (Partial<WatchLife> & Pick<WatchLife, 'ask' | 'answers'>)[]
  readonly options?: WatchCheckOptions
  /** The promise that is broken; none when all is well. */
  readonly broken?: string
}

const from2 = { ...everything, startRevision: 2 }
const withPrev = { ...from2, prevKv: true }
const onlyA = { key: 'a', startRevision: 2 }
const compactions = [{ revision: 5, calledMs: 50 }]
const end = { untilRevision: LAST }

/** `event` with some of its pair changed. */
const changed = (event: WatchEvent | undefined, kv: Partial<KeyValue>): WatchEvent => {
  assert.ok(event !== undefined)
  return { ...event, kv: { ...event.kv, ...kv } }
}
const [putA2] = eventsOf(from2, 2)
const [putC4, putA4, deleteB4] = eventsOf(from2, 4)

const histories: readonly Planted[] = [
  {
    name: 'history from the beginning, then live',
    lives: [{ ask: from2, answers: [created(5), told(from2, 2, 5), told(from2, 6), told(from2, 7, 8)] }],
    options: end,
  },
  {
    name: 'from now on',
    lives: [{ ask: everything, answers: [created(4), told(everything, 5, 8)] }],
    options: end,
  },
  {
    name: 'from now on, and the next revision is missing',
    lives: [{ ask: everything, answers: [created(4), told(everything, 6, 8)] }],
    broken: 'resumable',
  },
  {
    name: 'from now on, and history comes',
    lives: [{ ask: everything, answers: [created(4), told(everything, 4, 8)] }],
    broken: 'resumable',
  },
  {
    name: 'the first revision that was asked for is missing',
    lives: [{ ask: from2, answers: [created(), told(from2, 3, 8)] }],
    broken: 'resumable',
  },
  {
    name: 'a start in the future',
    lives: [{ ask: { ...everything, startRevision: 7 }, answers: [created(4), told(everything, 7, 8)] }],
    options: end,
  },
  {
    name: 'a start in the future, and the present comes',
    lives: [{ ask: { ...everything, startRevision: 7 }, answers: [created(4), told(everything, 6, 8)] }],
    broken: 'resumable',
  },
  { name: 'only one key', lives: [{ ask: onlyA, answers: [created(), told(onlyA, 2, 8)] }], options: end },
  {
    name: 'another key than the one',
    lives: [{ ask: onlyA, answers: [created(), told(from2, 2, 8)] }],
    broken: 'filter',
  },
  {
    name: 'no deletes',
    lives: [
      { ask: { ...from2, noDelete: true }, answers: [created(), told({ ...from2, noDelete: true }, 2, 8)] },
    ],
    options: end,
  },
  {
    name: 'deletes that were not wanted',
    lives: [{ ask: { ...from2, noDelete: true }, answers: [created(), told(from2, 2, 8)] }],
    broken: 'filter',
  },
  {
    name: 'puts that were not wanted',
    lives: [{ ask: { ...from2, noPut: true }, answers: [created(), told(from2, 2, 8)] }],
    broken: 'filter',
  },
  {
    name: 'an event that never was',
    lives: [
      {
        ask: from2,
        answers: [
          created(),
          told(from2, 2),
          answer({ events: [changed(putA2, { key: 'b', modRevision: 4 }), changed(putA2, { key: 'x' })] }),
        ],
      },
    ],
    broken: 'reliable|filter',
  },
  {
    name: 'two responses in the wrong order',
    lives: [{ ask: from2, answers: [created(), told(from2, 2), told(from2, 4), told(from2, 3)] }],
    broken: 'ordered',
  },
  {
    name: 'a transaction in another order',
    lives: [
      {
        ask: from2,
        answers: [
          created(),
          told(from2, 2, 3),
          answer({ events: [putA4, putC4, deleteB4].flatMap((event) => event ?? []) }),
        ],
      },
    ],
    broken: 'ordered',
  },
  {
    name: 'a response again',
    lives: [{ ask: from2, answers: [created(), told(from2, 2, 3), told(from2, 3)] }],
    broken: 'unique',
  },
  {
    name: 'an event twice in a response',
    lives: [
      {
        ask: from2,
        answers: [created(), answer({ events: [...eventsOf(from2, 2), ...eventsOf(from2, 2)] })],
      },
    ],
    broken: 'unique',
  },
  {
    name: 'a revision in two responses',
    lives: [
      {
        ask: from2,
        answers: [
          created(),
          told(from2, 2, 3),
          answer({ events: eventsOf(from2, 4).slice(0, 1) }),
          answer({ events: eventsOf(from2, 4).slice(1) }),
        ],
      },
    ],
    broken: 'atomic',
  },
  {
    name: 'a revision in parts',
    lives: [
      {
        ask: { ...from2, fragment: true },
        answers: [
          created(),
          told(from2, 2, 3),
          answer({ events: eventsOf(from2, 4).slice(0, 1), fragment: true }),
          answer({ events: eventsOf(from2, 4).slice(1) }),
          told(from2, 5, 8),
        ],
      },
    ],
    options: end,
  },
  {
    name: 'a revision in parts and without its end',
    lives: [
      {
        ask: { ...from2, fragment: true },
        answers: [
          created(),
          told(from2, 2, 3),
          answer({ events: eventsOf(from2, 4).slice(0, 1), fragment: true }),
          told(from2, 5, 8),
        ],
      },
    ],
    broken: 'reliable',
  },
  {
    name: 'parts that nobody wanted',
    lives: [
      {
        ask: from2,
        answers: [
          created(),
          answer({ events: eventsOf(from2, 2), fragment: true }),
          answer({ events: eventsOf(from2, 3) }),
        ],
      },
    ],
    broken: 'atomic',
  },
  {
    name: 'progress between the parts of a revision',
    lives: [
      {
        ask: { ...from2, fragment: true },
        answers: [
          created(),
          told(from2, 2, 3),
          answer({ events: eventsOf(from2, 4).slice(0, 1), fragment: true }),
          progress(4),
        ],
      },
    ],
    broken: 'atomic',
  },
  {
    name: 'a revision in the middle is missing',
    lives: [{ ask: from2, answers: [created(), told(from2, 2, 3), told(from2, 5, 8)] }],
    broken: 'reliable',
  },
  {
    name: 'an event of a transaction is missing',
    lives: [
      {
        ask: from2,
        answers: [
          created(),
          told(from2, 2, 3),
          answer({ events: eventsOf(from2, 4).slice(0, 2) }),
          told(from2, 5, 8),
        ],
      },
    ],
    broken: 'reliable',
  },
  {
    name: 'the last revision is missing',
    lives: [{ ask: from2, answers: [created(), told(from2, 2, 7)] }],
    options: end,
    broken: 'reliable',
  },
  {
    name: 'the last revision is not told to a watcher whose stream is gone',
    lives: [{ ask: from2, answers: [created(), told(from2, 2, 7)], isOpen: false }],
    options: end,
  },
  {
    name: 'one of two watchers of a range lacks an event',
    lives: [
      { ask: onlyA, answers: [created(), told(onlyA, 2, 8)] },
      { ask: { key: 'a', startRevision: 9 }, answers: [created()] },
    ],
    options: end,
  },
  {
    name: 'progress',
    lives: [
      {
        ask: from2,
        answers: [created(3), told(from2, 2, 3), progress(3), progress(3), told(from2, 4, 8), progress(8)],
      },
    ],
    options: end,
  },
  {
    name: 'progress without any event',
    lives: [{ ask: { key: 'x', startRevision: 2 }, answers: [created(3), progress(3), progress(8)] }],
    options: end,
  },
  {
    name: 'progress overtakes an event',
    lives: [{ ask: from2, answers: [created(3), told(from2, 2, 3), progress(4), told(from2, 4, 8)] }],
    broken: 'ordered',
  },
  {
    name: 'progress overtakes an event that never comes',
    lives: [{ ask: from2, answers: [created(3), told(from2, 2, 3), progress(4)] }],
    broken: 'bookmarkable',
  },
  {
    name: 'progress goes back',
    lives: [{ ask: { key: 'x', startRevision: 2 }, answers: [created(3), progress(8), progress(7)] }],
    broken: 'bookmarkable',
  },
  {
    name: 'progress behind an event that was told',
    lives: [{ ask: from2, answers: [created(3), told(from2, 2, 4), progress(3)] }],
    broken: 'bookmarkable',
  },
  {
    name: 'progress before the start',
    lives: [{ ask: { ...everything, startRevision: 7 }, answers: [created(3), progress(5)] }],
    broken: 'bookmarkable',
  },
  {
    name: 'progress just before the start',
    lives: [
      {
        ask: { ...everything, startRevision: 7 },
        answers: [created(3), progress(6), told(everything, 7, 8)],
      },
    ],
    options: end,
  },
  {
    name: 'a header below its events',
    lives: [{ ask: from2, answers: [created(3), answer({ revision: 3, events: eventsOf(from2, 2, 4) })] }],
    broken: 'bookmarkable',
  },
  {
    name: 'the pairs before',
    lives: [{ ask: withPrev, answers: [created(), told(withPrev, 2, 8)] }],
    options: end,
  },
  {
    name: 'a pair before is missing',
    lives: [{ ask: withPrev, answers: [created(), told(withPrev, 2, 3), told(from2, 4)] }],
    broken: 'prev_kv',
  },
  {
    name: 'pairs before are missing that were compacted',
    lives: [{ ask: withPrev, answers: [created(), told(withPrev, 2, 3), told(from2, 4, 5)] }],
    options: { compactions },
  },
  {
    name: 'a pair before is missing at the revision after the compaction',
    lives: [{ ask: withPrev, answers: [created(), told(withPrev, 2, 5), told(from2, 6)] }],
    options: { compactions },
    broken: 'prev_kv',
  },
  {
    name: 'a pair before is missing that was compacted afterwards',
    lives: [{ ask: withPrev, answers: [created(), told(withPrev, 2, 3), told(from2, 4)] }],
    options: { compactions: [{ revision: 5, calledMs: 101 }] },
    broken: 'prev_kv',
  },
  {
    name: 'a pair before that is older',
    lives: [
      {
        ask: withPrev,
        answers: [
          created(),
          told(withPrev, 2, 5),
          answer({ events: eventsOf(withPrev, 6).map((event) => ({ ...event, prevKv: putA2?.kv })) }),
        ],
      },
    ],
    broken: 'prev_kv',
  },
  {
    name: 'a pair before of a key that was not there',
    lives: [
      {
        ask: withPrev,
        answers: [
          created(),
          told(withPrev, 2, 7),
          answer({ events: eventsOf(withPrev, 8).map((event) => ({ ...event, prevKv: putA4?.kv })) }),
        ],
      },
    ],
    broken: 'prev_kv',
  },
  {
    name: 'pairs before that nobody wanted',
    lives: [{ ask: from2, answers: [created(), told(withPrev, 2, 8)] }],
    broken: 'prev_kv',
  },
  {
    name: 'a change that passes for a creation',
    lives: [
      {
        ask: from2,
        answers: [
          created(),
          told(from2, 2, 3),
          answer({
            events: eventsOf(from2, 4).map((event) =>
              event.kv.key === 'a' ? changed(event, { createRevision: 4, version: 1 }) : event,
            ),
          }),
        ],
      },
    ],
    broken: 'create',
  },
  {
    name: 'a creation that passes for a change',
    lives: [
      {
        ask: from2,
        answers: [
          created(),
          told(from2, 2, 7),
          answer({ events: eventsOf(from2, 8).map((event) => changed(event, { createRevision: 2 })) }),
        ],
      },
    ],
    broken: 'create',
  },
  {
    name: 'another value',
    lives: [{ ask: from2, answers: [created(), answer({ events: [changed(putA2, { value: 'x' })] })] }],
    broken: 'content',
  },
  {
    name: 'a delete with a value',
    lives: [
      {
        ask: { key: 'b', startRevision: 4 },
        answers: [created(), answer({ events: [changed(deleteB4, { value: '3' })] })],
      },
    ],
    broken: 'content',
  },
  {
    name: 'a compaction takes the rest',
    lives: [
      { ask: from2, answers: [created(), told(from2, 2), canceled(5), canceled()], cancelAskedMs: 90 },
      { ask: { ...everything, startRevision: 5 }, answers: [created(), told(everything, 5, 8)] },
    ],
    options: { compactions, ...end },
  },
  {
    name: 'a compaction that nobody asked for',
    lives: [{ ask: from2, answers: [created(), told(from2, 2), canceled(4)] }],
    options: { compactions },
    broken: 'cancel',
  },
  {
    name: 'a compaction that was asked for afterwards',
    lives: [{ ask: from2, answers: [created(), told(from2, 2), canceled(5)] }],
    options: { compactions: [{ revision: 5, calledMs: 101 }] },
    broken: 'cancel',
  },
  {
    name: 'a compaction of what was told already',
    lives: [{ ask: from2, answers: [created(), told(from2, 2, 4), canceled(5)] }],
    options: { compactions },
    broken: 'cancel',
  },
  {
    name: 'the end that was asked for',
    lives: [{ ask: from2, answers: [created(), told(from2, 2), canceled()], cancelAskedMs: 90 }],
    options: end,
  },
  {
    name: 'an end that nobody asked for',
    lives: [{ ask: from2, answers: [created(), told(from2, 2), canceled()] }],
    broken: 'cancel',
  },
  {
    name: 'an event after the end',
    lives: [
      {
        ask: from2,
        answers: [created(), told(from2, 2), canceled(), told(from2, 3)],
        cancelAskedMs: 90,
      },
    ],
    broken: 'cancel',
  },
  {
    name: 'an end with events',
    lives: [
      {
        ask: from2,
        answers: [created(), answer({ canceled: true, events: eventsOf(from2, 2) })],
        cancelAskedMs: 90,
      },
    ],
    broken: 'cancel',
  },
  {
    name: 'a refusal',
    lives: [{ ask: from2, answers: [answer({ created: true, canceled: true, watchId: -1n })] }],
    options: end,
  },
  {
    name: 'a refusal, and events',
    lives: [
      { ask: from2, answers: [answer({ created: true, canceled: true, watchId: -1n }), told(from2, 2)] },
    ],
    broken: 'cancel',
  },
  {
    name: 'events before the creation',
    lives: [{ ask: from2, answers: [told(from2, 2), created()] }],
    broken: 'create',
  },
  {
    name: 'a second creation',
    lives: [{ ask: from2, answers: [created(), told(from2, 2), created()] }],
    broken: 'create',
  },
  {
    name: 'a break in the middle of a revision',
    lives: [
      {
        ask: { ...from2, fragment: true },
        answers: [
          created(),
          told(from2, 2, 3),
          answer({ events: eventsOf(from2, 4).slice(0, 1), fragment: true }),
        ],
        isOpen: false,
      },
      { ask: { ...everything, startRevision: 4 }, answers: [created(), told(everything, 4, 8)] },
    ],
    options: end,
  },
  {
    name: 'a break after progress',
    lives: [
      { ask: onlyA, answers: [created(4), told(onlyA, 2, 4), progress(5)], isOpen: false },
      { ask: { key: 'a', startRevision: 6 }, answers: [created(), told(onlyA, 6, 8)] },
    ],
    options: end,
  },
  {
    name: 'resumed too late',
    lives: [
      { ask: from2, answers: [created(), told(from2, 2, 3)], isOpen: false },
      { ask: { ...everything, startRevision: 5 }, answers: [created(), told(everything, 5, 8)] },
    ],
    broken: 'resumable',
  },
  {
    name: 'resumed where it was already',
    lives: [
      { ask: from2, answers: [created(), told(from2, 2, 3)], isOpen: false },
      { ask: { ...everything, startRevision: 3 }, answers: [created(), told(everything, 3, 8)] },
    ],
    broken: 'resumable',
  },
]

for (const { name, lives, options, broken } of histories) {
  void test(`${name}: ${broken ?? 'all is well'}`, () => {
    const watch = {
      name: 'w',
      lives: lives.map((life) => ({ cancelAskedMs: undefined, isOpen: true, ...life })),
    }
    if (broken === undefined) {
      const report = checkWatches([watch], truth, options)
      assert.equal(report.watches, 1)
      assert.equal(report.lives, lives.length)
    } else {
      assert.throws(
        () => checkWatches([watch], truth, options),
        (error) =>
          error instanceof HistoryError && new RegExp(`watcher \\d: (${broken}): `).test(error.message),
      )
    }
  })
}

void test('watchers that disagree are found by what happened', () => {
  const good = { name: 'one', lives: [life(onlyA, [created(), told(onlyA, 2, 8)])] }
  const bad = { name: 'other', lives: [life(onlyA, [created(), told(onlyA, 2, 4), told(onlyA, 8)])] }
  assert.throws(() => checkWatches([good, bad], truth), /^HistoryError: other, watcher 0: reliable: /)
})

const life = (ask: WatchAsk, answers: readonly WatchAnswer[]): WatchLife => ({
  ask,
  answers,
  cancelAskedMs: undefined,
  isOpen: true,
})

void test('in random histories every event that is left out, told twice or changed is found', () => {
  const random = new SeededRandom(1)
  for (let round = 0; round < 200; round++) {
    const calls = Array.from({ length: 30 }, (_, i): KvCall => {
      const key = random.pick(['a', 'b', 'c'])
      return random.chance(0.3) ? { kind: 'deleteRange', key } : put(key, String(i))
    })
    const made = new WatchTruth(storeOf(calls))
    const ask: WatchAsk = { ...random.pick([everything, { key: 'a', rangeEnd: 'c' }]), startRevision: 2 }
    const events = made.events
      .filter((event) => wants(ask, event))
      .map((event): WatchEvent => ({ ...event, prevKv: undefined }))
    const answersOf = (list: readonly WatchEvent[]): WatchAnswer[] =>
      list.map((event) => answer({ revision: event.kv.modRevision, events: [event] }))
    const check = (list: readonly WatchEvent[]): unknown =>
      checkWatches([{ name: 'w', lives: [life(ask, [created(), ...answersOf(list)])] }], made, {
        untilRevision: made.revision,
      })
    check(events)
    const place = random.below(events.length)
    assert.throws(() => check(events.toSpliced(place, 1)), HistoryError)
    assert.throws(() => check(events.toSpliced(place, 0, ...events.slice(place, place + 1))), HistoryError)
    assert.throws(() => check(events.with(place, changed(events[place], { version: 99 }))), HistoryError)
  }
})
