// Every request that reads rows, on a member whose rows are cold: how long does it block the thread?
import assert from 'node:assert/strict'
import { mock, test } from 'node:test'
import { etcdserverpb } from '@etcd-ts/api'
import { toBytes } from '@etcd-ts/testkit'
import {
  ColdMember,
  KEYS,
  LARGE_KEY,
  OLD_REVISION,
  OLD_REVISION_IN_PARTS,
  READ_MS,
  firstKeys,
  keyOf,
} from './cold-member.ts'

const { CompareResult, CompareTarget, SortOrder, SortTarget } = etcdserverpb
const { Compact, DeleteRange, Put, Range, RangeStream, Txn } = etcdserverpb.KVService
const { HashKV } = etcdserverpb.MaintenanceService

/** A member times one read in five, so it takes this many to notice that rows are cold. */
const UNNOTICED_READS_MAX = 5

type Request = (member: ColdMember) => Promise<unknown>
type Operation = etcdserverpb.RequestOpInit

interface Case {
  readonly name: string
  readonly run: Request
  readonly sendsInParts?: boolean
  /** Set if the index alone has the response. */
  readonly readsNoRows?: boolean
}

const all = firstKeys(KEYS)
/** Too few for a write to defer reading them. */
const few = firstKeys(10)
const one = { key: keyOf(7) }
const value = toBytes('value')

const rangeOp = (value: etcdserverpb.RangeRequestInit): Operation => ({
  request: { case: 'requestRange', value },
})
const putOp = (value: etcdserverpb.PutRequestInit): Operation => ({ request: { case: 'requestPut', value } })
const deleteOp = (value: etcdserverpb.DeleteRangeRequestInit): Operation => ({
  request: { case: 'requestDeleteRange', value },
})
const write = putOp({ key: toBytes('written') })

const range =
  (request: etcdserverpb.RangeRequestInit): Request =>
  (member) =>
    member.call(Range, request)
const stream =
  (request: etcdserverpb.RangeRequestInit): Request =>
  (member) =>
    member.call(RangeStream, request)
const put =
  (request: etcdserverpb.PutRequestInit): Request =>
  (member) =>
    member.call(Put, request)
const txn =
  (success: Operation[], ...compare: etcdserverpb.CompareInit[]): Request =>
  (member) =>
    member.call(Txn, { compare, success })
const watch =
  (request: etcdserverpb.WatchCreateRequestInit, count: number, change?: Request): Request =>
  async (member) => {
    const watcher = await member.watch(request)
    await change?.(member)
    return await member.events(watcher, count)
  }
const rangeInParts: Request = async (member) => {
  const cursors = mock.method(member.node.parts.store, 'rangeCursor')
  const responses = await member.call(Range, all)
  assert.equal(cursors.mock.callCount(), 1)
  return responses
}
const deleteAll: Request = (member) => member.call(DeleteRange, all)

const ranges: Record<string, etcdserverpb.RangeRequestInit> = {
  'one key': one,
  'one key, serializable': { ...one, serializable: true },
  'one key with a filter': { ...one, minCreateRevision: 1n },
  'a few keys': few,
  'all keys': all,
  'a limit': { ...all, limit: 70n },
  'keys only': { ...all, keysOnly: true },
  'a filter by mod revision': { ...all, minModRevision: 3n, maxModRevision: 4n },
  'a filter by create revision, and a limit': { ...all, minCreateRevision: 3n, limit: 5n },
  ...Object.fromEntries(
    Object.entries(SortTarget).flatMap(([name, sortTarget]) => [
      [`a sort by ${name}`, { ...all, sortTarget, sortOrder: SortOrder.DESCEND }],
      [`a sort by ${name}, and a limit`, { ...all, sortTarget, sortOrder: SortOrder.DESCEND, limit: 3n }],
    ]),
  ),
}

/** Each of these holds for every key, so that all are compared. */
const compares = {
  value: { target: CompareTarget.VALUE, targetUnion: { case: 'value', value } },
  version: { target: CompareTarget.VERSION, targetUnion: { case: 'version', value: 99n } },
  'create revision': { target: CompareTarget.CREATE, targetUnion: { case: 'createRevision', value: 99n } },
  'mod revision': { target: CompareTarget.MOD, targetUnion: { case: 'modRevision', value: 99n } },
  lease: { target: CompareTarget.LEASE, targetUnion: { case: 'lease', value: 99n } },
} as const
const differs = (target: keyof typeof compares, keys: object): etcdserverpb.CompareInit => ({
  result: CompareResult.NOT_EQUAL,
  ...compares[target],
  ...keys,
})

const waiting: readonly Case[] = [
  ...Object.entries(ranges).flatMap(([name, request]) => [
    { name: `a range with ${name}`, run: range(request) },
    { name: `a range with ${name}, at an old revision`, run: range({ ...request, revision: OLD_REVISION }) },
  ]),
  { name: 'a count', run: range({ ...all, countOnly: true }), readsNoRows: true },
  { name: 'a RangeStream', run: stream(all) },
  { name: 'a RangeStream at an old revision', run: stream({ ...all, revision: OLD_REVISION }) },
  { name: 'a range in parts', run: rangeInParts, sendsInParts: true },
  {
    name: 'a range in parts, sorted by value',
    run: range({ ...all, sortTarget: SortTarget.VALUE }),
    sendsInParts: true,
  },
  {
    name: 'a range in parts, with a filter by create revision at an old revision',
    run: range({ ...all, minCreateRevision: 1n, revision: OLD_REVISION_IN_PARTS }),
    sendsInParts: true,
  },
  {
    name: 'a read-only txn of gets',
    run: txn(Array.from({ length: 20 }, (_, i) => rangeOp({ key: keyOf(i) }))),
  },
  {
    name: 'a read-only txn of ranges',
    run: txn([rangeOp(few), rangeOp({ ...all, revision: OLD_REVISION })]),
  },
  ...(Object.keys(compares) as (keyof typeof compares)[]).flatMap((target) =>
    Object.entries({ 'one key': one, 'a range': all }).map(([name, keys]) => ({
      name: `a read-only txn that compares the ${target} of ${name}`,
      run: txn([], differs(target, keys)),
      readsNoRows: target !== 'value' && target !== 'lease',
    })),
  ),
  { name: 'a put', run: put({ ...one, value }), readsNoRows: true },
  { name: 'a deletion', run: deleteAll, readsNoRows: true },
  {
    name: 'a write that compares a mod revision',
    run: txn([write], differs('mod revision', one)),
    readsNoRows: true,
  },
  {
    name: 'the deferred prev_kv of a deletion',
    run: (member) => member.call(DeleteRange, { ...all, prevKv: true }),
  },
  { name: 'the deferred prev_kv of a deletion in a txn', run: txn([deleteOp({ ...all, prevKv: true })]) },
  { name: 'the deferred prev_kv of a put in a txn', run: txn([putOp({ key: LARGE_KEY, prevKv: true })]) },
  { name: 'the deferred range of a write', run: txn([write, rangeOp(all)]) },
  {
    name: 'the prev_kv of a live watcher, for a put',
    run: watch({ ...all, prevKv: true }, 1, put({ ...one, value })),
  },
  {
    name: 'the prev_kv of a live watcher, for a deletion',
    run: watch({ ...all, prevKv: true }, KEYS, deleteAll),
  },
  { name: 'a replay', run: watch({ ...all, startRevision: 2n }, 2 * KEYS) },
  {
    name: 'a replay with prev_kv',
    run: watch({ ...all, startRevision: OLD_REVISION + 1n, prevKv: true }, KEYS),
  },
  { name: 'a few missed changes', run: watch({ ...few, startRevision: 2n }, 20) },
  {
    name: 'a few missed changes with prev_kv',
    run: watch({ ...few, startRevision: OLD_REVISION + 1n, prevKv: true }, 10),
  },
]

const manyPuts = Array.from({ length: 50 }, (_, i) => ({ key: keyOf(i), value, prevKv: true }))

/** Apply reads cold rows itself, because all later entries would queue behind the reads of clients. */
const writes: readonly Case[] = [
  {
    name: 'a burst of puts with prev_kv',
    run: (member) => Promise.all(manyPuts.map((request) => member.call(Put, request))),
  },
  { name: 'a txn of puts with prev_kv', run: txn(manyPuts.slice(0, 10).map(putOp)) },
  { name: 'the prev_kv of a put', run: put({ ...one, value, prevKv: true }) },
  { name: 'a put with ignore_value', run: put({ ...one, ignoreValue: true }) },
  { name: 'a put with ignore_lease', run: put({ ...one, value, ignoreLease: true }) },
  {
    name: 'the prev_kv of a small deletion',
    run: (member) => member.call(DeleteRange, { ...few, prevKv: true }),
  },
  { name: 'a small range of a write', run: txn([write, rangeOp(few)]) },
  {
    name: 'a large range between two changes of a txn',
    run: txn([putOp(one), rangeOp(all), putOp({ key: keyOf(8) })]),
  },
  { name: 'a write that compares a value', run: txn([write], differs('value', one)) },
  { name: 'a write that compares the values of a range', run: txn([write], differs('value', all)) },
  { name: 'a write that compares a lease', run: txn([write], differs('lease', one)) },
  // As in etcd, a nested txn goes through the log.
  {
    name: 'a nested read-only txn',
    run: txn([
      {
        request: { case: 'requestTxn', value: { compare: [differs('value', one)], success: [rangeOp(few)] } },
      },
    ]),
  },
]

/** These block the thread for each cold row. */
const exceptions: readonly Case[] = [
  // The first row of a replay is not known if its revision has none.
  { name: 'the first row of a replay from revision 1', run: watch({ ...all, startRevision: 1n }, 2 * KEYS) },
  // It reads the first key synchronously.
  {
    name: 'a health check',
    run: ({ cluster, node }) => cluster.settle('the probe', cluster.network.probes.get(node, '/health')),
  },
  // LMDB's scans read ahead instead, which the simulation does not model.
  { name: 'HashKV', run: (member) => member.call(HashKV, {}) },
  { name: 'a compaction', run: (member) => member.call(Compact, { revision: 5n, physical: true }) },
]

for (const { name, run, sendsInParts, readsNoRows = false } of waiting) {
  void test(`${name} does not block the thread once the member has noticed cold rows`, async (t) => {
    const warm = await ColdMember.start(t, { readMs: 0, sendsInParts })
    const expected = await run(warm)
    assert.equal(warm.cache.prefetches, 0)

    const unaware = await ColdMember.start(t, { sendsInParts })
    assert.deepEqual(await run(unaware), expected)
    const { blockedMsMax } = unaware.node.process!
    assert.ok(Math.round(blockedMsMax) <= UNNOTICED_READS_MAX * READ_MS, `blocked for ${blockedMsMax} ms`)

    const aware = await ColdMember.start(t, { sendsInParts })
    await aware.noticeColdRows()
    assert.deepEqual(await run(aware), expected)
    assert.equal(aware.node.process!.blockedMsMax, 0)
    assert.equal(aware.cache.prefetches === 0, readsNoRows)
  })
}

for (const { name, run } of writes) {
  void test(`${name} is an exception, and blocks the thread for one read at a time`, async (t) => {
    const expected = await run(await ColdMember.start(t, { readMs: 0 }))
    const member = await ColdMember.start(t)
    await member.noticeColdRows()
    assert.deepEqual(await run(member), expected)
    assert.equal(Math.round(member.node.process!.blockedMsMax), READ_MS)
  })
}

for (const { name, run, sendsInParts } of exceptions) {
  void test(`${name} is an exception, and blocks the thread`, async (t) => {
    const member = await ColdMember.start(t, { sendsInParts })
    await member.noticeColdRows()
    await run(member)
    assert.ok(member.cache.blockingReads > 0)
    t.diagnostic(
      `${member.cache.blockingReads} reads, for up to ${Math.round(member.node.process!.blockedMsMax)} ms`,
    )
  })
}

void test('where no row shows as cached, a list blocks for a few reads per prefetch, and does not wait for each row', async (t) => {
  const member = await ColdMember.start(t, { isOpaque: true })
  await range(all)(member)
  assert.ok(Math.round(member.node.process!.blockedMsMax) <= UNNOTICED_READS_MAX * READ_MS)
  assert.ok(member.cache.prefetches > 0 && member.cache.prefetches < KEYS / 20)
})
