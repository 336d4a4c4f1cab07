// @schedule first
// The simulations of clusters and of whole members, with a random `--leader-rank` added to the features that each seed chooses.
import { seeds } from '@etcd-ts/testkit'
import { ClusterSimulation } from './cluster-simulation-run.ts'
import { testSeeds } from './test-seeds.ts'
import { WholeSimulation } from './whole/whole-simulation-run.ts'

const more = { moreFeatures: ['leaderRanks'] } as const

testSeeds('clusters with leader ranks', seeds({ ci: 2, local: 1, long: 10 }), ClusterSimulation, more)
testSeeds(
  'clusters of whole members with leader ranks',
  seeds({ ci: 2, local: 1, long: 10 }),
  WholeSimulation,
  more,
)
