// One member of etcd, one of this build and one of the previous release lead in turn, and each suffers random faults while it
// does. Transactions stay strictly serializable, and the members end with the same data.
import { test } from 'node:test'
import {
  type ClusterMember,
  ClusterProcess,
  SeededRandom,
  type ServerProgram,
  Workload,
  checkCluster,
  count,
  etcdReleases,
  findEtcd,
  firstSeed,
  listSteps,
  skipWithout,
  tier,
} from '@etcd-ts/testkit'
import { SOON_MS, faultFlags, others } from '../common/cluster-faults.ts'
import { ours, previous } from '../common/mixed-programs.ts'
import { arbitraryMoment } from '../common/moments.ts'

const faultsPerLeader = count({ ci: 2, local: 1, long: 2 })
/** Enough for our members to compact their logs beyond a member that is away. */
const WRITES_DURING_FAULT = 200

/** Takes a member out of the cluster's work. @returns how to bring it back */
type Fault = (victim: ClusterMember, cluster: ClusterProcess) => Promise<() => unknown> | (() => unknown)

const faults: Record<string, Fault> = {
  async killed(victim) {
    await victim.kill()
    return () => victim.start()
  },
  paused(victim) {
    victim.pause()
    return () => victim.resume()
  },
  isolated(victim, cluster) {
    cluster.isolate(victim)
    return () => cluster.heal()
  },
  deaf(victim, cluster) {
    for (const peer of others(cluster.members, victim)) cluster.block(peer, victim)
    return () => cluster.heal()
  },
}

for (const [number, release] of etcdReleases.entries()) {
  const etcd = findEtcd(release)?.server
  const title = `random faults beside etcd ${release}${previous ? ' and the previous release' : ''} (seed ${firstSeed})`
  const options = { skip: skipWithout(etcd, `etcd ${release}`), ...tier('long', release !== '3.7') }
  void test(title, options, async (t) => {
    const random = new SeededRandom(firstSeed + number)
    const flags = (program: ServerProgram): string[] =>
      program === etcd ? faultFlags(program) : [...faultFlags(ours), `--cluster-version-max=${release}`]
    const programs = [ours, etcd!, previous ?? ours]
    const cluster = await ClusterProcess.start(t, { programs, flags, links: true })
    const workload = Workload.start(t, {
      endpoints: () => cluster.endpoints,
      step: listSteps(),
      clients: 9,
      pinned: true,
      seed: firstSeed,
    })
    const history: string[] = []
    for (const leader of cluster.members) {
      for (let i = 0; i < faultsPerLeader; i++) {
        await cluster.moveLeader(leader)
        await workload.acknowledged(50, SOON_MS)
        await arbitraryMoment(random.below(100))
        const victim = i % 2 === 0 ? leader : random.pick(others(cluster.members, leader))
        const kind = random.pick(Object.keys(faults))
        history.push(`${victim.name} ${kind} under ${leader.name}`)
        const recover = await faults[kind]!(victim, cluster)
        await workload.acknowledged(WRITES_DURING_FAULT, SOON_MS)
        await recover()
      }
    }
    t.diagnostic(history.join(', '))
    t.diagnostic(await checkCluster(cluster, workload, { kind: 'lists' }))
  })
}
