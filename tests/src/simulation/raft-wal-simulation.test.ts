// @tier quick
/**
 * Random histories of a raft group whose members keep their state in the real log and the real snapshot files, on disks
 * that lose sectors: see `Simulation` in packages/raft.
 */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { type Plant, Simulation, type SimulationResult } from '@etcd-ts/raft/simulation'
import { SimClock, firstSeed, seeds, tier, trace, underSeed } from '@etcd-ts/testkit'
import { type StorePlant, WalStore } from './raft-wal-store.ts'

const tried = seeds({ ci: 40, local: 10, lowMax: 120 })
const SEEDS_TO_FIND_PLANT_MAX = 200
const ROUNDS = 300

interface Planted {
  readonly driver?: Plant
  readonly store?: StorePlant
}

async function simulate(
  seed: number,
  planted?: Planted,
  trace?: (text: string) => void,
): Promise<SimulationResult> {
  const clock = new SimClock()
  const startMs = clock.monotonicMs()
  const failures: unknown[] = []
  const damages = { left: 1 }
  const simulation = new Simulation({
    seed,
    rounds: ROUNDS,
    focus: planted === undefined && seed % 2 === 0 ? 'disks' : undefined,
    plant: planted?.driver,
    trace,
    // What comes of a skipped sync is a restart without something that the member had claimed.
    checksPromises: planted === undefined || planted.store === 'syncSkipped',
    openStore: (_, random) =>
      new WalStore({
        clock,
        random,
        plant: planted?.store,
        damages,
        // Raft makes progress only if a sync is much shorter than the election timeout, which may be four rounds.
        latencyMax: () => (clock.monotonicMs() - startMs < ROUNDS ? 5 : 1),
        failed: (error) => failures.push(error),
      }),
  })
  for (const _ of simulation.rounds()) {
    await clock.advance(1)
    if (failures.length > 0) throw failures[0]
  }
  return simulation.result()
}

const replayable = (seed: number): Promise<SimulationResult> =>
  underSeed(seed, () => simulate(seed, undefined, trace))

void test(`${tried.length} random histories on real logs keep raft's promises, for each seed`, async (context) => {
  const total: Record<string, number> = {}
  for (const seed of tried) {
    const { fingerprint: _, ...counts } = await replayable(seed)
    for (const [what, n] of Object.entries(counts)) total[what] = (total[what] ?? 0) + n
  }
  context.diagnostic(JSON.stringify(total))
})

void test('the same seed gives the same history', async () => {
  assert.deepEqual(await replayable(firstSeed), await replayable(firstSeed))
})

for (const { name, planted } of [
  { name: 'a member that acknowledges before it has synced', planted: { driver: 'ackBeforeSync' } },
  { name: 'a vote that is not written', planted: { driver: 'voteNotPersisted' } },
  { name: 'a configuration that is not stored', planted: { driver: 'configNotStored' } },
  {
    name: 'a disk that skips one sync in fifty',
    planted: { store: 'syncSkipped' },
  },
  { name: 'a disk that never makes names durable', planted: { store: 'namesNotSynced' } },
  { name: 'a damaged log that is cut off and used', planted: { store: 'damageCutOff' } },
  {
    name: 'a snapshot point before its file',
    planted: { store: 'pointBeforeFile' },
  },
] as { name: string; planted: Planted }[]) {
  void test(`found: ${name}`, tier('long'), async (context) => {
    for (let seed = 1; seed <= SEEDS_TO_FIND_PLANT_MAX; seed++) {
      try {
        await simulate(seed, planted)
      } catch (error) {
        context.diagnostic(`with seed ${seed}: ${String(error).slice(0, 200)}`)
        return
      }
    }
    assert.fail(`not found by ${SEEDS_TO_FIND_PLANT_MAX} seeds`)
  })
}
