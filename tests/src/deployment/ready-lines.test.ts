// The log lines that test harnesses and images wait for. docs/operations/monitoring.md names the programs.
import { test } from 'node:test'
import { ServerProcess, ourServer } from '@etcd-ts/testkit'
import { SOON_MS } from '../common/cluster-faults.ts'
import { oracle, skipWithoutOracle } from '../common/oracle.ts'

const AWAITED = [
  /now serving peer\/client\/metrics/,
  /ready to serve client requests/,
  /published local member to cluster through raft/,
  /enabled capabilities for version/,
  /serving client traffic insecurely; this is strongly discouraged!/,
  /"status":"SERVING"/,
]

for (const [side, program] of [
  ['ours', ourServer()],
  ['etcd', oracle],
] as const) {
  void test(
    `${side} logs the lines that are waited for`,
    { skip: program === oracle && skipWithoutOracle },
    async (t) => {
      const { log } = await ServerProcess.start(t, { program })
      for (const line of AWAITED) await log.waitFor(line, { timeoutMs: SOON_MS })
    },
  )
}
