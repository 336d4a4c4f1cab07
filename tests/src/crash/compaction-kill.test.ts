// A server is killed while it compacts. Revisions never go back, and the compaction is finished after the
// restart.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { SeededRandom, ServerProcess, type TxnOperation, count, firstSeed } from '@etcd-ts/testkit'
import { ModelSession } from './model-session.ts'
import { arbitraryMoment } from '../common/moments.ts'

const kills = count({ ci: 4, local: 2 })
const KEYS = 120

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
  const finished = /finished scheduled compaction/
  const earlier = server.log.find(
    new RegExp(`${finished.source}.*"compact-revision":${model.compactRevision}\\b`),
  )
  if (earlier === undefined) await server.log.waitFor(finished)
  await session.call({ kind: 'put', key: 'last', value: 'end' })
  await session.call({ kind: 'compact', revision: BigInt(model.revision), physical: true })
  await session.verify('at the end')
  assert.equal((await session.state()).compactRevision, model.revision)
})
