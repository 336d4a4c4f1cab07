// `etcdctl doctor` on real clusters that span sites or have split in two. Its advice is followed to the end.
import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { suite, test } from 'node:test'
import { hexId } from '@etcd-ts/api'
import {
  type ClusterMember,
  ClusterProcess,
  type Scope,
  type ServerProgram,
  makeTempDir,
  ourCtlCommand,
  ourServer,
} from '@etcd-ts/testkit'
import { oracle, skipWithoutOracle } from '../common/oracle.ts'
import { CALM, Operator, PATIENT } from './operator.ts'
import { runWell } from './run-tool.ts'

const FLAGS = ['--unsafe-no-fsync', '--election-timeout=3000']

function operatorAt(...members: { readonly endpoint: string }[]): Operator {
  return new Operator([`--endpoints=${members.map(({ endpoint }) => endpoint).join()}`])
}

function ctl({ endpoint }: ClusterMember, ...args: string[]): Promise<string> {
  return runWell(ourCtlCommand(), `--endpoints=${endpoint}`, ...PATIENT, ...args)
}

/** `m1` runs alone first, and keeps its directory when all three get the cluster's flags. */
async function splitCluster(scope: Scope, program: ServerProgram) {
  const cluster = await ClusterProcess.create(scope, { program, flags: FLAGS })
  const [m1, m2] = [cluster.member('m1'), cluster.member('m2')]
  const settings = m1.server.cluster
  m1.server.cluster = { ...settings, initialCluster: `m1=${m1.peerUrl}` }
  await m1.start()
  await m1.stop()
  m1.server.cluster = settings
  await cluster.start()
  const idAt = async (member: ClusterMember) => hexId((await member.status()).header!.clusterId)
  return { cluster, m1, m2, aloneId: await idAt(m1), othersId: await idAt(m2) }
}

void suite('etcdctl doctor', { concurrency: 2 }, () => {
  void test('2+1 is reported, 2+2 is healthy, and its dead member is replaced in the safe order', async (t) => {
    const at = (site: string): string[] => [...CALM, `--site=${site}`]
    const cluster = await ClusterProcess.start(t, { size: 1, flags: at('A') })
    const m1 = cluster.member('m1')
    const [m2, m3] = [await cluster.join(), await cluster.join({ flags: at('B') })]
    await cluster.join({ flags: at('B'), learner: true })
    await cluster.settled()
    const operator = operatorAt(m1)
    await operator.pastes(await operator.finds(['siteMajority m1 m2']), ['promote'])
    await operator.finds([])
    assert.match(
      await ctl(m1, 'doctor'),
      /^ {2}B \(m3 and m4\): writes stop until you recover; the other voters/m,
    )

    await m2.kill()
    const { findings } = await operator.finds(['unreachable m2'])
    assert.deepEqual(findings[0]!.remedies, [])
    assert.match(String(findings[0]!['advice']), /Do not remove m2 yet.*--learner.*--site=A.*promote/)
    const m5 = await cluster.join({ learner: true, flags: CALM })
    const adviceWith = async (flags: string[]): Promise<string> => {
      await m5.stop()
      m5.server.flags = flags
      await m5.start()
      return String((await operator.finds(['unreachable m2'])).findings[0]!['advice'])
    }
    assert.match(await adviceWith(at('B')), /member add.*too many learners for that, remove m5/)
    assert.match(await adviceWith(CALM), /Do that only if m5 is at site A.*member promote/)
    assert.doesNotMatch(await adviceWith(at('A')), /only if|too many/)
    const halfway = await operator.finds(['unreachable m2'])
    assert.match(String(halfway.findings[0]!['advice']), new RegExp(`member promote ${hexId(m5.id)}`))
    await m5.stop()
    const bothDown = await operator.finds(['unreachable m2 m5'])
    assert.match(String(bothDown.findings[0]!['advice']), /are for other members, not for m2\.$/)
    await m5.start()
    await operator.finds(['unreachable m2'])
    await cluster.promote(m5)
    const replaced = await operator.finds(['unreachable m2'])
    assert.doesNotMatch(JSON.stringify(replaced), /If the voters span sites|Do not remove/)
    await operator.pastes(replaced, ['removeLost'])
    await operator.finds([])

    // One voter without a site, and the advice is that for an unknown layout.
    await m3.stop()
    m3.server.flags = CALM
    await m3.start()
    assert.equal('sites' in (await operator.finds(['evenVoters'])), false)
  })

  void test('the site of a member that is down is known after a restart of the others', async (t) => {
    const cluster = await ClusterProcess.start(t, { flags: [...FLAGS, '--site=A'] })
    const [m1, m2, m3] = cluster.members as [ClusterMember, ClusterMember, ClusterMember]
    await operatorAt(m1).finds([])
    for (const member of [m3, m2, m1]) await member.stop()
    await Promise.all([m1.start(), m2.start()])
    const output = await operatorAt(m1).finds(['unreachable m3'])
    assert.deepEqual(output.sites, [{ name: 'A', cost: 'writes' }])
  })

  void test('a host that ran alone is named from either side, and joins without losing its keys', async (t) => {
    const { cluster, m1, m2, aloneId, othersId } = await splitCluster(t, ourServer())
    await ctl(m1, 'put', 'alone', '1')
    await ctl(m2, 'put', 'others', '2')
    for (const [member, kind, own, other] of [
      [m2, 'otherCluster m1', othersId, aloneId],
      [m1, 'otherCluster', aloneId, othersId],
    ] as const) {
      const { findings, verdict } = await operatorAt(member).finds([kind])
      const { clusterId, others, advice, remedies } = findings[0]!
      assert.deepEqual([verdict, clusterId, remedies], ['critical', own, []])
      assert.deepEqual(
        (others as { id: string }[]).map(({ id }) => id),
        [other],
      )
      assert.match(String(advice), /Both clusters may have writes.*snapshot save/)
    }

    const file = join(makeTempDir(t), 'alone.json')
    writeFileSync(file, await ctl(m1, 'export'))
    await ctl(m2, 'import', file, '--apply')
    await m1.stop()
    await operatorAt(m2).finds(['unreachable m1'])
    await cluster.remove(m1)
    const replacement = await cluster.join({ replaces: m1 })
    await operatorAt(replacement).finds([])
    assert.equal(await ctl(replacement, 'get', '', '--prefix'), 'alone\n1\nothers\n2\n')
  })

  void test(
    'two clusters of etcd are named if both have an endpoint',
    { skip: skipWithoutOracle },
    async (t) => {
      const { m1, m2, aloneId, othersId } = await splitCluster(t, oracle)
      // Which cluster responds first, and which one lists the members, varies between runs.
      for (const order of [
        [m1, m2],
        [m2, m1],
        [m1, m2],
        [m2, m1],
      ]) {
        const { findings } = await operatorAt(...order).doctor(...PATIENT)
        assert.deepEqual(
          findings.map(({ kind }) => kind),
          ['otherCluster'],
        )
        const { clusterId, others } = findings[0]!
        const ids = [clusterId, ...(others as { id: string }[]).map(({ id }) => id)]
        assert.deepEqual(new Set(ids), new Set([aloneId, othersId]))
      }
    },
  )

  void test('the advice to recover stays if another cluster has taken the quorum', async (t) => {
    const { cluster, m2 } = await splitCluster(t, ourServer())
    await cluster.member('m3').kill()
    const { findings } = await operatorAt(m2).finds(['otherCluster m1', 'noLeader m1 m3'])
    assert.match(String(findings[0]!['advice']), /If the voters span sites/)
    assert.match(String(findings[1]!['advice']), /etcdutl recover/)
  })

  void test('a cluster that dials a reused address is no finding there', async (t) => {
    const { m1 } = await splitCluster(t, ourServer())
    await m1.stop()
    m1.server.cluster = { ...m1.server.cluster, initialCluster: `m1=${m1.peerUrl}` }
    await m1.start()
    await m1.server.log.waitFor(/rejected a request from an incompatible peer/)
    await operatorAt(m1).isHealthy()
  })
})
