/**
 * Random histories of a group, checked at each step: see `simulate`. tests/README.md says how to try more of them.
 */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { firstSeed, seeds, trace, underSeed } from '@etcd-ts/testkit'
import { plants } from './plants.ts'
import { ROUNDS, type SimulationOptions, type SimulationResult, simulate } from './simulation.ts'

const tried = seeds({ ci: 100, local: 30, lowMax: 120 })
const READ_ROUNDS = 200
/** Each fault has to be found within so many seeds. */
const SEEDS_TO_FIND_PLANT_MAX = 200

const run = (options: SimulationOptions): Promise<SimulationResult> =>
  underSeed(options.seed, () => simulate({ rounds: ROUNDS, ...options, trace }))

void test(`${tried.length} random histories from seed ${tried[0]} on keep raft's promises`, async (context) => {
  const total: Record<string, number> = {}
  for (const seed of tried) {
    const { fingerprint: _, ...counts } = await run({ seed })
    for (const [what, n] of Object.entries(counts)) total[what] = (total[what] ?? 0) + n
  }
  context.diagnostic(JSON.stringify(total))
  if (tried.length < 100) return
  for (const [what, n] of Object.entries(total)) {
    assert.ok(n > tried.length / 4, `too little happens: ${what}`)
  }
})

void test(`${tried.length} random histories of readers have no read that is too old, for each seed`, async (context) => {
  let reads = 0
  for (const seed of tried) {
    const result = await run({ seed, focus: 'reads', rounds: READ_ROUNDS })
    reads += result.reads
  }
  context.diagnostic(`${reads} reads`)
  if (tried.length >= 100) assert.ok(reads > tried.length)
})

void test(`${tried.length} random histories of partitions have no stale read in a minority, for each seed`, async () => {
  for (const seed of tried) await run({ seed, focus: 'minorities', rounds: READ_ROUNDS })
})

void test(`${tried.length} random histories of lagging disks and membership changes are safe, for each seed`, async () => {
  for (const seed of tried) await run({ seed, focus: 'disks', rounds: ROUNDS / 2 })
})

void test('the same seed gives the same history', async () => {
  assert.deepEqual(await run({ seed: firstSeed }), await run({ seed: firstSeed }))
})

for (const plant of plants) {
  void test(`a driver with the fault ${plant} is found out by what comes of it`, (context) => {
    for (let seed = 1; seed <= SEEDS_TO_FIND_PLANT_MAX; seed++) {
      try {
        const focus = plant === 'readContextReused' ? 'reads' : undefined
        simulate({ seed, plant, focus, checksPromises: false })
      } catch (error) {
        // Whatever check or invariant it was.
        context.diagnostic(`with seed ${seed}: ${String(error)}`)
        return
      }
    }
    assert.fail(`not within ${SEEDS_TO_FIND_PLANT_MAX} seeds`)
  })
}
