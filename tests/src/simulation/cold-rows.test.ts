// The cluster simulation, on members whose rows are not in the page cache.
import { seeds } from '@etcd-ts/testkit'
import { ClusterSimulation } from './cluster-simulation-run.ts'
import { testSeeds } from './test-seeds.ts'

testSeeds(
  'clusters with cold rows',
  seeds({ ci: 30, local: 3 }),
  ClusterSimulation,
  { moreFeatures: ['coldRows', 'watchers'] },
  ['prefetches', 'blocking reads', 'watch events'],
)
