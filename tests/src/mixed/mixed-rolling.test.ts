// The members of a cluster are replaced, one by one, by members of the other program, under writes.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ClusterProcess, type ServerProgram, WriteLoad, count, firstSeed } from '@etcd-ts/testkit'
import { ours, openFlags, real, skipWithoutReal } from '../common/mixed-programs.ts'

const writesPerRound = count({ ci: 300, local: 200 })

void test(
  'a cluster of real etcd is replaced by ours member by member, and back, under load: no acknowledged write is lost or repeated',
  { skip: skipWithoutReal },
  async (t) => {
    const cluster = await ClusterProcess.start(t, { program: real, flags: openFlags })
    const load = WriteLoad.start(t, { endpoints: () => cluster.endpoints, seed: firstSeed })
    await load.progress(writesPerRound)

    for (const program of [ours, real]) {
      await replaceAll(cluster, program, load)
      assert.ok(cluster.members.every((member) => member.program === program))
    }

    await load.stop()
    await cluster.assertEqualHashes()
    for (const { endpoint } of cluster.members) await load.check(endpoint)
    const { acknowledged, lost } = load.ledger.counts
    t.diagnostic(`${acknowledged} writes acknowledged and present, ${lost} unanswered ones absent`)
  },
)

/** Replaces each member by one that runs `program`. */
async function replaceAll(cluster: ClusterProcess, program: ServerProgram, load: WriteLoad): Promise<void> {
  for (const old of cluster.members.slice()) {
    await cluster.remove(old)
    await cluster.join({ program })
    await load.progress(writesPerRound)
  }
}
