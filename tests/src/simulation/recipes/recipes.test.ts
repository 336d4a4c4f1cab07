// The client's recipes on simulated clusters with faults. Each scenario states its promise.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { firstSeed, hasChosenSeed, HistoryError, seeds, tier, underSeed } from '@etcd-ts/testkit'
import * as claimScenarios from './claim-scenarios.ts'
import { plants } from './plants.ts'
import { queue } from './queue-scenario.ts'
import { RecipeSimulation, type Scenario } from './recipe-simulation.ts'
import { restore } from './restore-scenario.ts'
import * as updateScenarios from './update-scenarios.ts'
import * as watchScenarios from './watch-scenarios.ts'

const scenarios = { ...claimScenarios, queue, ...watchScenarios, ...updateScenarios, restore }
const tried = seeds({ ci: 1, local: 1 })

/** What the faults must have caused, or the promises were not put to the test, and a scenario that can show it. */
const EFFECTS: Readonly<Record<string, Scenario>> = {
  'new leader': scenarios.live,
  'error noSpace': scenarios.live,
  'unknown outcome': scenarios.live,
  'compacted watcher': scenarios.live,
  'stale map': scenarios.live,
  'skipped value': scenarios.live,
  'error lost': scenarios.lock,
  'write after a lost claim': scenarios.lock,
  'repaired value': scenarios.update,
  'dead letter': queue,
  'malformed dead letter': queue,
}
/** Any change to the client changes what a seed does, so a test that needs an event tries up to this many. */
const SEEDS_MAX = 30

void test(`recipes keep their promises under faults, with ${tried.length} seeds each`, async (t) => {
  const totals = new Map<string, number>()
  const run = async (seed: number, scenario: Scenario): Promise<void> => {
    const sim = new RecipeSimulation(seed)
    await underSeed(seed, () => sim.run(scenario))
    for (const [what, count] of sim.counts) totals.set(what, (totals.get(what) ?? 0) + count)
  }
  for (const [name, scenario] of Object.entries(scenarios)) {
    await t.test(name, async () => {
      for (const seed of tried) await run(seed, scenario)
    })
  }
  if (hasChosenSeed) return
  for (const [effect, scenario] of Object.entries(EFFECTS)) {
    for (let seed = tried.length + 1; !totals.get(effect); seed++) {
      assert.ok(seed <= tried.length + SEEDS_MAX, `no ${effect}`)
      await run(seed, scenario)
    }
  }
  t.diagnostic(JSON.stringify(Object.fromEntries(totals)))
})

void test('a seed replays exactly', async () => {
  const replay = () => new RecipeSimulation(firstSeed, undefined, ['killed member', 'lost response'])
  const [first, second] = [replay(), replay()]
  for (const sim of [first, second]) await underSeed(firstSeed, () => sim.run(scenarios.topic))
  assert.deepEqual(second.cluster.journal, first.cluster.journal)
  assert.deepEqual(second.history.puts(''), first.history.puts(''))
})

for (const [name, [plant, scenario, finding, ...outages]] of Object.entries(plants)) {
  void test(`found: ${name}`, tier('long'), async (t) => {
    for (let seed = 1; seed <= SEEDS_MAX; seed++) {
      const error = await new RecipeSimulation(seed, plant, outages)
        .run(scenario)
        .catch((error: unknown) => error)
      if (error instanceof HistoryError && finding.test(error.message)) {
        t.diagnostic(`with seed ${seed}: ${error.message}`)
        return
      }
    }
    assert.fail(`not found by ${SEEDS_MAX} seeds`)
  })
}
