// What a recovery says about acknowledged writes, while the voters change. See `recovery-claim-run.ts`.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { LogHistory, Survey } from '@etcd-ts/data-dir'
import { seeds, underSeed } from '@etcd-ts/testkit'
import { RecoveryClaimRun } from './recovery-claim-run.ts'

const tried = seeds({ ci: 300, local: 100 })

void test(`no recovery vouches for a state that lacks an acknowledged write, for ${tried.length} seeds`, async () => {
  for (const seed of tried)
    await underSeed(seed, async () => assert.equal(new RecoveryClaimRun(seed).run(), undefined))
})

void test('nor does one whose databases have a lagging consistent index, as in etcd 3.4, for each seed', async () => {
  const view = (survey: Survey): Survey => {
    const applied = { index: survey.log!.history.start.index, term: 0 }
    return { ...survey, database: { ...survey.database!, applied } }
  }
  for (const seed of tried)
    await underSeed(seed, async () => assert.equal(new RecoveryClaimRun(seed, view).run(), undefined))
})

const blindSpots: Record<string, (history: LogHistory, applied: number) => LogHistory> = {
  'the changes that a survivor has applied': (history, applied) => {
    return { ...history, changes: history.changes.filter(({ index }) => index > applied) }
  },
  'the changes that a snapshot hides': (history) => ({ ...history, start: { index: 1, term: 1 } }),
}

for (const [name, hide] of Object.entries(blindSpots))
  void test(`the control: a plan that overlooks ${name} makes a false claim`, () => {
    const view = ({ log, ...survey }: Survey): Survey => {
      return { ...survey, log: { ...log!, history: hide(log!.history, survey.database!.applied.index) } }
    }
    const fixedSeeds = Array.from({ length: 1000 }, (_, i) => i + 1)
    assert.ok(fixedSeeds.some((seed) => new RecoveryClaimRun(seed, view).run() !== undefined))
  })
