// A server is killed while it compacts. Revisions never go back, and the compaction is finished after the
// restart.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { etcdserverpb } from '@etcd-ts/api'
import { SeededRandom, ServerProcess, type TxnOperation, count, firstSeed } from '@etcd-ts/testkit'
import { ModelSession } from './model-session.ts'
import { arbitraryMoment } from '../common/moments.ts'

const kills = count({ ci: 4, local: 2 })
const KEYS = 120
const FINISHED = /finished scheduled compaction/

/** A txn of many puts and nearly as many deletes, each of another key. */
function churn(random: SeededRandom, round: number): TxnOperation[] {
  const operations: TxnOperation[] = []
  for (let i = 0; i < KEYS; i++) {
    const key = `key ${i}`
    const fate = random.below(5)
    if (fate <= 1) operations.push({ kind: 'put', key, value: `round ${round}` })
    else if (fate <= 3) operations.push({ kind: 'deleteRange', key })
  }
  return operations
}

void test(`${kills} SIGKILLs during compactions lose no revision and no pair (seed ${firstSeed})`, async (t) => {
  const random = new SeededRandom(firstSeed)
  const server = await ServerProcess.start(t, { flags: ['--experimental-compaction-batch-limit=10'] })
  const session = new ModelSession(t, server)
  const { model } = session
  // As long as one key remains, the hash does not depend on a compaction's progress.
  await session.call({ kind: 'put', key: 'always there', value: '' })

  for (let kill = 0; kill < kills; kill++) {
    for (let round = 0; round < 5; round++) {
      await session.call({ kind: 'txn', compare: [], success: churn(random, round), failure: [] })
    }
    // Half of the time the newest revision is a tombstone and the compaction goes up to it.
    const toTheEnd = random.chance(0.5)
    await session.call({ kind: 'put', key: 'last', value: String(kill) })
    if (toTheEnd) await session.call({ kind: 'deleteRange', key: 'last' })
    const oldest = model.compactRevision + 1
    const revision = toTheEnd ? model.revision : random.between(Math.max(1, oldest), model.revision)
    const compaction = session.tryCall({
      kind: 'compact',
      revision: BigInt(revision),
      physical: random.chance(0.3),
    })
    await arbitraryMoment(random.below(250))
    await server.kill()
    await compaction
    await server.start()
    await session.verify(`seed ${firstSeed}, kill ${kill}, compaction at ${revision}`)
  }

  // The restarted process resumes the last interrupted compaction automatically.
  const earlier = server.log.find(
    new RegExp(`${FINISHED.source}.*"compact-revision":${model.compactRevision}\\b`),
  )
  if (earlier === undefined) await server.log.waitFor(FINISHED)
  await session.call({ kind: 'put', key: 'last', value: 'end' })
  await session.call({ kind: 'compact', revision: BigInt(model.revision), physical: true })
  await session.verify('at the end')
  assert.equal((await session.state()).compactRevision, model.revision)
})

void test('a compaction that is killed after its first batch is finished by the next process', async (t) => {
  const flags = ['--compaction-batch-limit=10']
  const server = await ServerProcess.start(t, { flags: [...flags, '--compaction-sleep-interval=1h'] })
  const session = new ModelSession(t, server)
  const random = new SeededRandom(1)
  for (let round = 0; round < 5; round++)
    await session.call({ kind: 'txn', compare: [], success: churn(random, round), failure: [] })
  // Hash covers every stored row, and waits for a commit.
  const storedHash = async (): Promise<number> =>
    (await session.grpc.call(etcdserverpb.MaintenanceService.Hash, {})).hash
  await session.call({ kind: 'compact', revision: BigInt(session.model.revision), physical: false })
  const halfDone = await storedHash()
  await server.kill()
  assert.equal(server.log.find(FINISHED), undefined)

  server.flags = flags
  await server.start()
  await server.log.waitFor(FINISHED)
  await session.verify('after the restart')
  assert.notEqual(await storedHash(), halfDone)
})
