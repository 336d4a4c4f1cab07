import assert from 'node:assert/strict'
import { test } from 'node:test'
import { SeededRandom, seeds, underSeed } from '@etcd-ts/testkit'
import { type Entry, EntryType } from '../messages.ts'
import { entries } from '../testing/cluster.ts'
import { entrySize } from './entry-size.ts'
import { RaftLog } from './raft-log.ts'

const sizeOf = (entries: Entry[]): number => entries.reduce((sum, entry) => sum + entrySize(entry), 0)

const KIB = 1024
const noise = new SeededRandom(1).bytes(2100 * KIB)

function entryOf(index: number, term: number, length: number | undefined): Entry {
  const data = length === undefined ? undefined : noise.subarray(index % KIB, (index % KIB) + length)
  return { type: index % 5 === 0 ? EntryType.EntryConfChange : EntryType.EntryNormal, term, index, data }
}

/** Does the same to a log and to an array, whose first element stands for the base. */
function compareWithArray(random: SeededRandom): void {
  const log = new RaftLog()
  let model = [entryOf(0, 0, undefined)]
  let [term, packed] = [1, 0]
  const at = (index: number): Entry | undefined => model[index - model[0]!.index]
  const slice = (first: number, last: number): Entry[] =>
    model.filter(({ index }) => first <= index && index <= last)

  for (let step = 0; step < 150; step++) {
    const action = random.below(20)
    if (action < 10) {
      // Some known entries, and then perhaps new ones. Those that replace others are of a later term.
      const first = random.between(log.committed + 1, log.lastIndex + 1)
      const batch = slice(first, first + random.below(6) - 1)
      const next = first + batch.length
      if (next <= log.lastIndex || random.chance(0.2)) term++
      const added = Array.from({ length: random.below(5) }, (_, i) =>
        entryOf(next + i, term, random.pick([undefined, 0, 1, 100, 9 * KIB, 70 * KIB])),
      )
      log.merge([...batch, ...added])
      if (added.length > 0) model = [...slice(0, next - 1), ...added]
    } else if (action < 17) {
      log.commit(random.between(log.committed, log.lastIndex))
      log.markApplied(log.committed)
      for (packed = Math.max(packed, log.base.index); packed < log.applied - 1;)
        assert.equal(log.pack(++packed), at(packed)!.data?.length ?? 0)
    } else if (action < 19) {
      const index = random.between(0, log.applied)
      log.compact(index)
      model = slice(index, Infinity)
    } else {
      model = [entryOf(log.committed + random.between(1, 9), ++term, undefined)]
      log.reset(model[0]!)
      log.markApplied(log.committed)
    }

    const [base, last] = [model[0]!, model.at(-1)!]
    assert.deepEqual(log.base, { index: base.index, term: base.term })
    assert.deepEqual(log.last, { index: last.index, term: last.term })
    const changes = model.slice(1).filter(({ type }) => type !== EntryType.EntryNormal)
    assert.deepEqual(
      log.changes,
      changes.map(({ index }) => index),
    )
    for (let index = Math.max(0, base.index - 2); index <= last.index + 1; index++) {
      assert.equal(log.termAt(index), at(index)?.term)
      const termMax = random.between(Math.max(0, base.term - 1), term)
      let match = index
      while (match > 0 && (at(match)?.term ?? 0) > termMax) match--
      assert.equal(log.lastPossibleMatch(index, termMax), match)
    }
    const first = random.between(base.index + 1, last.index + 1)
    const fitting = slice(first, last.index)
    const bytesMax = random.pick([0, 200, sizeOf(fitting.slice(0, 3)), Infinity])
    while (fitting.length > 1 && sizeOf(fitting) > bytesMax) fitting.pop()
    assert.deepEqual(log.read(first, last.index, bytesMax), fitting)
  }
}

void test('on every seed, a log behaves like an array when it is merged, packed, compacted and reset', async () => {
  for (const seed of seeds({ ci: 40, local: 15 }))
    await underSeed(seed, () => compareWithArray(new SeededRandom(seed)))
})

function packedLog(lengths: readonly number[]): { log: RaftLog; stored: Entry[] } {
  const stored = lengths.map((length, at) => entryOf(at + 1, 2 ** 40, length))
  const log = new RaftLog(undefined, stored)
  log.commit(stored.length)
  log.markApplied(stored.length)
  for (const { index } of stored) log.pack(index)
  return { log, stored }
}

void test('packed entries read back unchanged, wherever the end of a 64 KiB chunk falls', () => {
  for (let gap = 0; gap < 40; gap++) {
    const { log, stored } = packedLog([64 * KIB - gap, 5, 0, 200 * KIB, 5])
    assert.deepEqual(log.read(1, 5), stored)
  }
})

void test('an entry above 2 MiB is kept as it is, among packed ones', () => {
  const { log, stored } = packedLog([100 * KIB, 2048 * KIB + 1, 2048 * KIB, 5])
  log.compact(1)
  assert.deepEqual(log.read(2, 4), stored.slice(1))
  assert.deepEqual(
    log.read(2, 3).map((entry) => stored.includes(entry)),
    [true, false],
  )
})

void test('what was read stays unchanged when its chunks are reused', () => {
  const { log, stored } = packedLog([5, 100 * KIB, 64 * KIB])
  const before = log.read(1, 3)
  log.compact(3)
  const later = entryOf(4, 2 ** 40, 300 * KIB)
  log.append([later])
  log.commit(4)
  log.markApplied(4)
  log.pack(4)
  assert.deepEqual([...before, ...log.read(4, 4)], [...stored, later])
})

for (const [name, action] of Object.entries<(log: RaftLog) => unknown>({
  'reading its base': (log) => log.read(2, 3),
  'reading beyond its end': (log) => log.read(3, 6),
  'packing an entry twice': (log) => log.pack(3) + log.pack(3),
  'packing an entry that is not applied': (log) => log.pack(4),
  'compacting an entry that is not applied': (log) => log.compact(4),
  'a snapshot of committed entries': (log) => log.reset({ index: 4, term: 1 }),
  'a durable entry that was never written': (log) => log.markDurable(6),
}))
  void test(`a log refuses ${name}`, () => {
    const log = new RaftLog({ index: 2, term: 1 }, entries('1 1 1', 3))
    log.commit(4)
    log.markApplied(3)
    assert.throws(() => action(log), { name: 'InvariantError' })
  })
