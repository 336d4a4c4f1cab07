import assert from 'node:assert/strict'
import { test } from 'node:test'
import { AscendingMap } from './ascending-map.ts'

/** A deterministic pseudorandom sequence. */
function numbers(): (below: number) => number {
  let state = 1
  return (below) => (state = (state * 48_271) % 0x7fff_ffff) % below
}

for (const { name, nextId } of [
  { name: 'ids that count up', nextId: (last: number, random: number) => last + 1 + random },
  { name: 'ids that begin anew', nextId: (last: number, random: number) => (last + 1 + random) % 1009 },
])
  void test(`it holds what a map holds, for ${name}`, () => {
    const random = numbers()
    const tried = new AscendingMap<string>()
    const model = new Map<number, string>()
    let last = 0
    for (let step = 0; step < 5000; step++) {
      // The map alternates between growing and shrinking.
      const grows = random(100) < (Math.floor(step / 250) % 2 === 0 ? 65 : 35)
      if (grows) {
        last = nextId(last, random(3))
        if (model.has(last)) continue
        tried.add(last, `value ${last}`)
        model.set(last, `value ${last}`)
      } else {
        const ids = [...model.keys()]
        const id = random(4) === 0 ? last + 1 : ids[random(3) === 0 ? random(ids.length) : 0]
        if (id === undefined) continue
        assert.equal(tried.get(id), model.get(id))
        assert.equal(tried.take(id), model.get(id))
        model.delete(id)
        assert.equal(tried.get(id), undefined)
      }
      assert.equal(tried.size, model.size)
      if (step % 100 === 0) {
        const ids = [...model.keys()].sort((a, b) => a - b)
        assert.deepEqual(tried.ids(), ids)
        assert.equal(tried.firstId, ids[0])
        assert.deepEqual(
          tried.values(),
          ids.map((id) => model.get(id)),
        )
      }
    }
    tried.clear()
    assert.deepEqual([tried.size, tried.values(), tried.get(last)], [0, [], undefined])
    tried.add(1, 'new')
    assert.equal(tried.take(1), 'new')
  })
