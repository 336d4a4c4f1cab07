import { test } from 'node:test'
import { seeds } from '@etcd-ts/testkit'
import { testSeeds } from '../test-seeds.ts'
import { WholeSimulation } from './whole-simulation-run.ts'

testSeeds('clusters of whole members', seeds({ ci: 10, local: 3 }), WholeSimulation)

void test('a member that serves around a corrupt row passes /livez', () =>
  new WholeSimulation(1095).survive())
