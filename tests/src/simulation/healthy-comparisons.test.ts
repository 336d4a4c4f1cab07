// No healthy member is taken for diverged, whatever happens to it and its peers while they compare their data.
import { HistoryError, seeds } from '@etcd-ts/testkit'
import { ClusterSimulation, type SimulationOptions } from './cluster-simulation-run.ts'
import { testSeeds } from './test-seeds.ts'

const WRONG_VERDICT = /compaction hash mismatch|differs from the majority|no majority of members|resynced/

/** Reports false mismatches to all members all the time, so that comparisons overlap with writes, compactions and faults. */
class ComparedSimulation extends ClusterSimulation {
  constructor(seed: number, options: Pick<SimulationOptions, 'trace'>) {
    super(seed, {
      ...options,
      moreFeatures: ['compactions', 'longTroubles'],
      flags: ['--compact-hash-check-time=100ms'],
    })
  }

  protected override async useWithFaults(): Promise<void> {
    const { cluster } = this
    let isOver = false
    let revision = 0
    const report = (): void => {
      for (const node of cluster.serving) node.parts.selfHealing.divergence.reportMismatch(++revision)
      if (!isOver) cluster.clock.setTimer(100, report)
    }
    report()
    await super.useWithFaults().finally(() => (isOver = true))
  }

  override async survive(): Promise<void> {
    await super.survive()
    for (const line of this.cluster.journal) {
      if (WRONG_VERDICT.test(line)) throw new HistoryError(line)
      if (line.includes('matches the majority')) this.count('matching comparisons')
      if (line.includes('a compaction interrupted')) this.count('interrupted comparisons')
      if (line.includes('too few members responded')) this.count('incomplete comparisons')
    }
  }
}

testSeeds('comparing clusters', seeds({ ci: 25, local: 5 }), ComparedSimulation, {}, ['matching comparisons'])
