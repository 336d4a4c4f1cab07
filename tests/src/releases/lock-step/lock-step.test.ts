// @tier long
// Raft's core must behave like that of the build that ETCD_TS_PREVIOUS names.
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { test } from 'node:test'
import { seeds, underSeed } from '@etcd-ts/testkit'
import { Coverage } from './coverage.ts'
import { currentCore } from './current-core.ts'
import { BOTH_THROW, type Cores, Stop } from './pair.ts'
import { loadPreviousCore } from './previous-core.ts'
import { runSeed } from './run-seed.ts'

const program = process.env['ETCD_TS_PREVIOUS']
const skip = !program && 'ETCD_TS_PREVIOUS is not set'
/** Fewer seeds, as in a replay, may miss a rare event. */
const COVERING_SEEDS = 300

void test('the core agrees with that of the previous release on every seed', { skip }, async (t) => {
  const cores: Cores = [await loadPreviousCore(join(program!, '../..')), currentCore]
  const coverage = new Coverage()
  const chosen = seeds({ ci: COVERING_SEEDS, local: COVERING_SEEDS })
  for (const seed of chosen) {
    await underSeed(seed, () => {
      try {
        runSeed(seed, cores, coverage)
      } catch (stop) {
        if (!(stop instanceof Stop && stop.kind.startsWith(BOTH_THROW))) throw stop
        t.diagnostic(`seed ${seed}: ${stop.kind}`)
      }
    })
  }
  if (chosen.length >= COVERING_SEEDS) assert.deepEqual(coverage.unreached, [])
})
