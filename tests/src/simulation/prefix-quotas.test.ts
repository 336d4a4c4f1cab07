// @schedule first
// The simulations of clusters and of whole members, with `--quota-prefix-bytes` added to the features that each seed chooses.
import { seeds } from '@etcd-ts/testkit'
import { ClusterSimulation } from './cluster-simulation-run.ts'
import { testSeeds } from './test-seeds.ts'
import { WholeSimulation } from './whole/whole-simulation-run.ts'

const more = { moreFeatures: ['prefixQuotas'] } as const

testSeeds('clusters with prefix quotas', seeds({ ci: 4, local: 2, long: 20 }), ClusterSimulation, more)
testSeeds(
  'clusters of whole members with prefix quotas',
  seeds({ ci: 1, local: 1, long: 10 }),
  WholeSimulation,
  more,
)
