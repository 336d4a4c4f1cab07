// The work for a request is in proportion to its size. `benchmarks/request-growth.mjs` is the timed form of this test.
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { etcdserverpb } from '@etcd-ts/api'
import { Code } from '@etcd-ts/grpc'
import { SeededRandom, makeTempDir, seeds, tier, underSeed } from '@etcd-ts/testkit'
import { addUser } from '../auth/users.ts'
import { GROWTH_MAX, MeteredMember } from './metered-member.ts'
import { type Shape, allShapes, hardShapes } from './shapes.ts'

const BYTES_MAX = 200_000
/** Covers a path that only the larger request takes at a constant cost per byte, such as decoding in steps. */
const EXTRA_STEPS_PER_BYTE = 20
/** Timers and commits add steps to whichever request they coincide with. */
const ATTEMPTS = 3

async function checkGrowth(member: MeteredMember, shape: Shape): Promise<void> {
  const bytes = Math.min(BYTES_MAX, shape.limitsBytes[0]!)
  for (let attempt = 1; ; attempt++) {
    const small = await member.measure(shape.build(bytes / 10))
    const large = await member.measure(shape.build(bytes))
    assert.ok(small.steps > 0)
    if (large.steps <= GROWTH_MAX * small.steps + EXTRA_STEPS_PER_BYTE * bytes) return
    assert.ok(attempt < ATTEMPTS, `${shape.name}: ${small.steps} steps have grown to ${large.steps}`)
  }
}

function startMember(t: TestContext): Promise<MeteredMember> {
  return MeteredMember.start(t, 'steps', BYTES_MAX, [`--audit-file=${join(makeTempDir(t), 'audit.log')}`])
}

void test('ten times the size of a request costs about ten times the steps', async (t) => {
  const member = await startMember(t)
  for (const shape of hardShapes) await t.test(shape.name, () => checkGrowth(member, shape))

  await t.test('a complex txn without credentials is not decoded', async () => {
    const request = hardShapes[0]!.build(BYTES_MAX)
    const served = await member.measure(request)
    await addUser(member.grpc, 'root', 'root')
    await member.grpc.call(etcdserverpb.AuthService.AuthEnable, {})
    let steps = Infinity
    for (let attempt = 0; attempt < ATTEMPTS; attempt++) {
      const denied = await member.measure(request)
      assert.equal(denied.status, Code.InvalidArgument)
      steps = Math.min(steps, denied.steps)
    }
    assert.ok(steps < served.steps / 100, `${steps} of ${served.steps} steps`)
  })
})

for (const seed of seeds({ ci: 1, local: 1 }))
  void test(`the steps for generated shapes grow with their size (seed ${seed})`, tier('long'), async (t) => {
    const member = await startMember(t)
    await underSeed(seed, async () => {
      for (const shape of allShapes(new SeededRandom(seed)).slice(0, 200)) await checkGrowth(member, shape)
    })
  })
