/** Shared setup for the tests of the public client against running servers. */
import { after, before, describe, type TestContext } from 'node:test'
import { Etcd, type EtcdOptions, type Store } from '@etcd-ts/client'
import {
  findEtcd,
  ManualScope,
  ourServer,
  realServer,
  ServerProcess,
  type ServerProgram,
  skipWithout,
  tier,
} from '@etcd-ts/testkit'
import { oracle, skipWithoutOracle } from '../common/oracle.ts'

/** One server for the tests of a suite. */
export interface Setup {
  readonly program: ServerProgram
  readonly server: () => ServerProcess
  /** A client that is closed at the end of the test. */
  readonly connect: (t: TestContext, options?: EtcdOptions) => Etcd
  /** A store that no other test uses. */
  readonly storeFor: (t: TestContext) => Store
}

/** The suites that CI also runs on etcd 3.7. The others build on their calls. */
const ON_ETCD_IN_CI = [
  'every method',
  'keys and values',
  'locks and elections',
  'transactions',
  'users and roles',
]

/** Declares a suite for each server: ours, etcd 3.7, and in the long tier the etcd of this machine and 3.5. */
export function onServers(title: string, declare: (setup: Setup) => void): void {
  const [installed, built] = [realServer(), findEtcd('3.5')?.server]
  for (const { name, program, skip, isLong = false } of [
    { name: 'real etcd', program: installed, skip: skipWithout(installed, 'etcd') ?? false, isLong: true },
    { name: 'etcd 3.5', program: built, skip: skipWithout(built, 'etcd 3.5') ?? false, isLong: true },
    { name: 'etcd 3.7', program: oracle, skip: skipWithoutOracle, isLong: !ON_ETCD_IN_CI.includes(title) },
    { name: 'etcd-ts', program: ourServer(), skip: false },
  ]) {
    void describe(`${title} on ${name}`, { skip, concurrency: true, ...tier('long', isLong) }, () => {
      const scope = new ManualScope()
      let server: ServerProcess | undefined
      before(async () => {
        server = await ServerProcess.start(scope, { program: program!, flags: ['--bcrypt-cost=4'] })
      })
      after(() => scope.end())
      const connect = (t: TestContext, options: EtcdOptions = {}): Etcd => {
        // The machine may be busy.
        const etcd = new Etcd({ endpoints: server!.endpoint, timeoutMs: 60_000, ...options })
        t.after(() => etcd.close())
        return etcd
      }
      declare({
        program: program!,
        server: () => server!,
        connect,
        storeFor: (t) => connect(t).at(`/${t.name}/`),
      })
    })
  }
}
