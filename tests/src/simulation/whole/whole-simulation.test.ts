import { seeds } from '@etcd-ts/testkit'
import { testSeeds } from '../test-seeds.ts'
import { WholeSimulation } from './whole-simulation-run.ts'

testSeeds('clusters of whole members', seeds({ ci: 10, local: 3 }), WholeSimulation)
