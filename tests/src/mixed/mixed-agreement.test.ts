// @tier long
// Neither `doctor` nor a leader reports a disagreement while members are replaced under load, and both find a real one.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { etcdserverpb } from '@etcd-ts/api'
import { Client } from '@etcd-ts/client'
import { diagnose } from '@etcd-ts/client/diagnostics'
import {
  ClusterProcess,
  type ServerProgram,
  etcdReleases,
  eventually,
  findEtcd,
  freeAfter,
  skipWithout,
} from '@etcd-ts/testkit'
import { Agreement } from '../common/agreement.ts'
import { SOON_MS } from '../common/cluster-faults.ts'
import { ours, previous } from '../common/mixed-programs.ts'
import { spoil } from '../common/spoil.ts'

const { KVService } = etcdserverpb
const WRITERS = 4
const COMPACTION_INTERVAL_MS = 400
const COMPARISONS_PER_STEP = 5

/** Puts, deletes and compactions, which alternate between the current revision and an earlier one. */
async function load(cluster: ClusterProcess, signal: AbortSignal): Promise<void> {
  let revision = 0
  const write = async (writer: number): Promise<void> => {
    for (let i = 0; !signal.aborted; i++) {
      const { grpc } = cluster.members[writer % cluster.members.length]!
      const key = Buffer.from(`${writer}/${i % 20}`)
      const call =
        i % 3 === 0
          ? grpc.call(KVService.DeleteRange, { key })
          : grpc.call(KVService.Put, { key, value: key })
      // Requests fail while a member is replaced.
      await call.then(
        ({ header }) => (revision = header!.revision),
        () => sleep(50),
      )
    }
  }
  const compact = async (): Promise<void> => {
    for (let i = 0; !signal.aborted; i++) {
      await sleep(COMPACTION_INTERVAL_MS)
      const request = { revision: BigInt(revision - 10 * (i % 2)) }
      await cluster.members[0]!.grpc.call(KVService.Compact, request).catch(() => undefined)
    }
  }
  await Promise.all([compact(), ...Array.from({ length: WRITERS }, (_, writer) => write(writer))])
}

for (const release of etcdReleases) {
  const etcd = findEtcd(release)?.server
  const title = `members of etcd ${release}${previous ? ' and the previous release' : ''} are replaced without a false report`
  void test(title, { skip: skipWithout(etcd, `etcd ${release}`) }, async (t) => {
    const flags = (program: ServerProgram): string[] => [
      '--strict-reconfig-check=false',
      '--snapshot-count=500',
      ...(program === etcd ? [] : [`--cluster-version-max=${release}`, '--compact-hash-check-time=200ms']),
    ]
    const cluster = await ClusterProcess.start(t, { programs: [etcd!, previous ?? etcd!, etcd!], flags })
    await cluster.call(KVService.Put, { key: Buffer.from('kept'), value: Buffer.from('right') })
    const agreement = new Agreement(cluster)
    const [loaded, watched] = [new AbortController(), new AbortController()]
    const loading = load(cluster, loaded.signal)
    freeAfter(t, async () => {
      loaded.abort()
      await loading
    })
    const replace = async (): Promise<void> => {
      for (const program of [ours, previous ?? ours, etcd!]) {
        await cluster.remove(cluster.members[0]!)
        const member = await cluster.join({ program })
        if (program === ours) await cluster.moveLeader(member)
        const goal = agreement.leaderComparisons + COMPARISONS_PER_STEP
        for (let i = 0; i < COMPARISONS_PER_STEP; i++) await agreement.checkAll()
        // etcd 3.4 stores no hashes.
        if (release === '3.4') continue
        await eventually('comparisons by the leader', SOON_MS, async () => {
          await cluster.moveLeader(cluster.members.find((each) => each.program === ours)!)
          return agreement.leaderComparisons >= goal || undefined
        })
      }
    }
    await Promise.all([agreement.checkEvery(100, watched.signal), replace().finally(() => watched.abort())])
    t.diagnostic(agreement.summary())

    const member = cluster.members[0]!
    await member.stop()
    await spoil(member, 'right', 'wrong')
    await member.start()
    const client = Client.create({ endpoints: [cluster.members[2]!.endpoint] })
    freeAfter(t, () => client.close())
    await eventually('doctor to name the member', SOON_MS, async () => {
      const finding = (await diagnose(client)).findings.find(({ kind }) => kind === 'diverged')
      return finding?.members.map(({ name }) => name).join() === member.name || undefined
    })
    await cluster.moveLeader(member)
    await member.server.log.waitFor(/Detected compaction hash mismatch/, { timeoutMs: SOON_MS })
    assert.deepEqual((await member.status()).errors, [])
  })
}
