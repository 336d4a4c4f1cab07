import { test } from 'node:test'
import { seeds } from '@etcd-ts/testkit'
import { testSeeds } from '../test-seeds.ts'
import { WholeSimulation } from './whole-simulation-run.ts'

testSeeds('clusters of whole members', seeds({ ci: 10, local: 3 }), WholeSimulation)

void test('a member that serves around a corrupt row passes /livez', () =>
  new WholeSimulation(1095).survive())

void test('a running member retries its repair after a leadership transfer has timed out', () =>
  new WholeSimulation(1382).survive())

void test('a corrupt leader that a new member has refused gets its database from another peer', () =>
  new WholeSimulation(1712).survive())

void test("a member restarts after a repair from a snapshot in etcd's format", () =>
  new WholeSimulation(287).survive())
