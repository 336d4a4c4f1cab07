// A tie-breaker with `--leader-rank`, beside real members. simulation/whole/leader-rank.test.ts has the faults.
import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { etcdserverpb } from '@etcd-ts/api'
import {
  type ClusterMember,
  ClusterProcess,
  type ServerProgram,
  etcdReleases,
  findEtcd,
  ourCtlCommand,
  skipWithout,
  tier,
  toBytes,
} from '@etcd-ts/testkit'
import { SOON_MS } from '../common/cluster-faults.ts'
import { ours, previous } from '../common/mixed-programs.ts'
import { inTerminal, skipWithoutTerminal } from '../ctl/in-terminal.ts'
import { runTool } from '../ctl/run-tool.ts'

const HINT = /has a higher --leader-rank than another voter/

/** Two members of `program`, which elect one of them, and then a ranked one of ours. */
async function start(t: TestContext, program: ServerProgram, flags: string[] = []) {
  const cluster = await ClusterProcess.create(t, {
    programs: [program, program, ours],
    // A busy machine must not add an election.
    flags: ['--pre-vote=true', '--election-timeout=3000'],
  })
  const [near, far] = [cluster.members.slice(0, 2), cluster.member('m3')]
  far.server.flags = ['--leader-rank=1', ...flags]
  await Promise.all(
    near.map(({ server }) => {
      server.spawn()
      return server.log.waitFor(/published local member/, { timeoutMs: SOON_MS })
    }),
  )
  await far.start()
  const etcdctl = [...ourCtlCommand(), `--endpoints=${cluster.endpoints.join()}`, '--command-timeout=30s']
  return {
    cluster,
    near,
    far,
    etcdctl,
    doctor: async (): Promise<{ members: { leaderRank?: number }[]; findings: { kind: string }[] }> =>
      JSON.parse((await runTool(etcdctl, 'doctor', '-w', 'json')).stdout),
    async moveOnTerminal({ idHex }: ClusterMember): Promise<string> {
      const { screen, exited } = inTerminal(t, [...etcdctl, 'move-leader', idHex])
      assert.equal(await exited, 0, screen.tail())
      return screen.lines.join('\n')
    },
  }
}

const neighbours = [
  ...etcdReleases.map((release) => {
    const program = findEtcd(release)?.server
    return { name: `etcd ${release}`, program, skip: skipWithout(program, `etcd ${release}`) }
  }),
  {
    name: 'the previous release',
    program: previous,
    skip: previous ? undefined : 'ETCD_TS_PREVIOUS is not set',
  },
]

for (const { name, program, skip = skipWithoutTerminal } of neighbours)
  void test(
    `beside ${name}, the leadership returns, and no write fails`,
    { skip, ...tier('long', name !== 'etcd 3.7') },
    async (t) => {
      const { cluster, far, ...world } = await start(
        t,
        program!,
        name === 'etcd 3.4' ? ['--cluster-version-max=3.4'] : [],
      )
      assert.match(await world.moveOnTerminal(far), HINT)
      let isBack = false
      const writers = cluster.members.map(async ({ name: key, grpc }) => {
        while (!isBack) await grpc.call(etcdserverpb.KVService.Put, { key: toBytes(key) })
      })
      const returned = cluster.leader({ except: far, among: cluster.members }).finally(() => (isBack = true))
      await Promise.all([returned, ...writers])
      await far.server.log.waitFor(/a voter of a lower rank can lead; transferring leadership/)
      assert.deepEqual(
        (await world.doctor()).members.map(({ leaderRank }) => leaderRank),
        [0, 0, 1],
      )
    },
  )

void test('a rolling restart keeps the leader near, and raises neither a finding nor the alert', async (t) => {
  const { cluster, near, far, ...world } = await start(t, ours, ['--election-timeout=3000'])
  const leader = await cluster.leader()
  for (const member of [far, leader, ...near.filter((each) => each !== leader)]) {
    await member.server.restart()
    await cluster.leader({ among: cluster.members })
  }
  assert.ok(!far.server.log.lines.some((line) => line.includes('became leader')))
  const { members, findings } = await world.doctor()
  assert.deepEqual(
    members.map(({ leaderRank }) => leaderRank),
    [0, 0, 1],
  )
  assert.ok(findings.every(({ kind }) => kind !== 'frequentElections'))
  // EtcdFrequentElections fires above three. The member that was restarted first has seen the most.
  const metrics = await (await fetch(`${far.server.clientUrl}/metrics`)).text()
  assert.match(metrics, /^etcd_server_leader_changes_seen_total 3$/m)
})

void test(
  'move-leader says on a terminal that it will be undone, and only then',
  { skip: skipWithoutTerminal },
  async (t) => {
    // With this timeout, the ranked member does not transfer during the test.
    const { near, far, etcdctl, ...world } = await start(t, ours, ['--election-timeout=30000'])
    assert.match(await world.moveOnTerminal(far), HINT)
    assert.doesNotMatch(await world.moveOnTerminal(near[0]!), HINT)
    assert.deepEqual(await runTool(etcdctl, 'move-leader', far.idHex), {
      code: 0,
      stdout: `Leadership transferred from ${near[0]!.idHex} to ${far.idHex}\n`,
      stderr: '',
    })
  },
)
