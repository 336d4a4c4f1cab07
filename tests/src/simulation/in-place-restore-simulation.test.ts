// `--restore-from` in simulated clusters. CI=true ETCD_TS_SCALE=100 makes 2,000 seeds.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { firstSeed, seeds, tier, underSeed } from '@etcd-ts/testkit'
import type { Tamper } from './auto-cluster.ts'
import { simulateInPlaceRestore } from './in-place-restore-run.ts'

for (const seed of seeds({ ci: 4, local: 2, long: 20 })) {
  void test(`an interrupted restore in place leaves one cluster, and reuses no revision, seed ${seed}`, async (t) => {
    await underSeed(seed, () => simulateInPlaceRestore(t, seed))
  })
}

for (const loss of ['WAL', 'database'] as const)
  for (const seed of seeds({ ci: 1, local: 1, long: 10 }))
    void test(`a recovery waits for a member that has lost its ${loss}, and names it, seed ${seed}`, async (t) => {
      await underSeed(seed, () => simulateInPlaceRestore(t, seed, { loss }))
    })

void test('the same seed gives the same history of restores', tier('long'), async (t) => {
  assert.deepEqual(await simulateInPlaceRestore(t, firstSeed), await simulateInPlaceRestore(t, firstSeed))
})

/** Changes a header in the responses of a member's peers. */
function edited(name: string, pattern: RegExp, replacement: string): Tamper {
  return ({ peerHttp }) => ({
    peerHttp: {
      async request(request) {
        const response = await peerHttp.request(request)
        return {
          ...response,
          headers: { ...response.headers, [name]: response.headers[name]?.replace(pattern, replacement) },
        }
      },
    },
  })
}

const forgetful: Tamper = (_, { process }) =>
  process!.look((disk) => {
    if (disk.exists('/data/member/given-up/replaced'))
      disk.rename('/data/member/given-up', `/data/forgotten-${disk.list('/data').length}`)
    return {}
  })

const timeless: Tamper = ({ clock }, node) => {
  const wallMs = clock.wallMs.bind(clock)
  clock.wallMs = () => (node.phase === 'identifying' ? Date.UTC(2025, 6) : wallMs())
  return {}
}

void test('the simulation finds a recovery that ignores the logs of the members', async (t) => {
  const plant = edited('x-etcd-ts-restore', /"log":/, '"ignored":')
  await assert.rejects(
    simulateInPlaceRestore(t, firstSeed, { plant, loss: 'database' }),
    /not all members wait/,
  )
})

// Each search begins with a seed that has found the fault before.
for (const [fault, plant, violation, first] of [
  ['a member that forgets that it has given up its cluster', forgetful, /two clusters/, 50],
  ['a restore that ignores the time', timeless, /revision \d+ follows/, 9],
  [
    'a restore that ignores the old revisions',
    edited('x-etcd-ts-restore', /(?<="oldRevision":)\d+/, '0'),
    /revision \d+ follows/,
    77,
  ],
  [
    'a cluster that does not say which it has replaced',
    edited('x-etcd-ts-replaced', /.*/, ''),
    /cannot be finished/,
    1,
  ],
] as const) {
  void test(`the simulation finds ${fault}`, tier('long'), async (t) => {
    for (let seed = first; seed < first + 300; seed++) {
      const outcome = await simulateInPlaceRestore(t, seed, { plant }).then(() => '', String)
      if (violation.test(outcome)) return t.diagnostic(`found by seed ${seed}`)
    }
    assert.fail('no seed has found it')
  })
}
