import assert from 'node:assert/strict'
import { test } from 'node:test'
import { mvccpb } from '@etcd-ts/api'
import { rowBytes } from '@etcd-ts/backend'
import { runToCompletion, latin1 } from '@etcd-ts/platform'
import { SeededRandom, seeds, underSeed } from '@etcd-ts/testkit'
import { isTombstoneKey } from '../rows/revision-key.ts'
import { TestStore, allKeys, bytes, deleteRequest, putRequest } from '../testing/test-store.ts'

type Size = [key: string, liveBytes: number, historyBytes: number]

class Sizes {
  readonly found: Size[] = []

  add(key: Uint8Array, start: number, length: number, liveBytes: number, historyBytes: number): void {
    this.found.push([latin1(key, start, start + length), liveBytes, historyBytes])
  }
}

/** The sizes according to the backend's rows, once all deletions and compactions have reached it. */
function storedSizes({ backend }: TestStore): Size[] {
  const sizes = new Map<string, Size>()
  for (const [revision, row] of backend.range('key')) {
    const key = latin1(mvccpb.KeyValue.decode(row).key)
    const [, live, history] = sizes.get(key) ?? [key, 0, 0]
    const size = rowBytes(revision.length, row.length)
    sizes.set(key, isTombstoneKey(revision) ? [key, 0, history + live + size] : [key, size, history + live])
  }
  return [...sizes.keys()].sort().map((key) => sizes.get(key)!)
}

/** Writes to a key with several blocks of history and to many others, and deletes keys and whole leaves. */
function write({ store }: TestStore, random: SeededRandom, count: number): void {
  for (let i = 0; i < count; i++) {
    const key = random.chance(0.5) ? 'hot' : `${random.below(2)}/${random.below(300)}`
    if (random.chance(0.1)) store.deleteRange(deleteRequest(key))
    else store.put(putRequest(key, 'v'.repeat(random.below(200))))
  }
  if (random.chance(0.5)) store.deleteRange(deleteRequest('0/', '00'))
}

async function run(opened: TestStore, random: SeededRandom): Promise<void> {
  for (let round = 0; round < 6; round++) {
    const { store } = opened
    const compact = (): Promise<void> => {
      const revisions = store.revision - store.compactedRevision
      return store.compact(BigInt(store.revision - (random.chance(0.3) ? 0 : random.below(revisions - 1))))
    }
    write(opened, random, 3000)
    // The scan starts while this compaction and a large deletion are unfinished.
    const compacting = round === 0 ? undefined : compact()
    const { revision } = store
    const scan = store.sizesInSteps([allKeys], () => new Sizes())
    for (let steps = random.below(100); steps >= 0; steps--) scan.next()
    await compacting
    while (store.readableUntil(0) < revision) await opened.backend.commit()
    const expected = storedSizes(opened)
    const sum = (column: 1 | 2): number => expected.reduce((total, size) => total + size[column], 0)
    assert.deepEqual([store.liveBytes, store.historyBytes], [sum(1), sum(2)])

    write(opened, random, 200)
    const later = round % 2 === 1 ? compact() : undefined
    await opened.backend.commit()
    const result = runToCompletion(scan)
    assert.deepEqual([result.revision, result.sink.found], [revision, expected])
    await later
    store.checkInvariants()
    if (round === 2) await opened.reopen()
  }
}

for (const seed of seeds({ ci: 2, local: 1 })) {
  void test(`sizes are those of the stored rows at the first step, seed ${seed}`, async (t) => {
    await underSeed(seed, async () =>
      run(await TestStore.open(t, { rowsPerStep: 2 }), new SeededRandom(seed)),
    )
  })
}

void test('the sizes of a small range take one step', async (t) => {
  const { store } = await TestStore.open(t)
  for (let i = 0; i < 2000; i++) store.put(putRequest(`k${i}`))
  const scan = store.sizesInSteps([{ key: bytes('k1998'), rangeEnd: bytes('k2') }], () => new Sizes())
  scan.next()
  const last = scan.next()
  assert.deepEqual(last.done && last.value.sink.found.map(([key]) => key), ['k1998', 'k1999'])
})
