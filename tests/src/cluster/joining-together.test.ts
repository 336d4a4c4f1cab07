// @tier long
import assert from 'node:assert/strict'
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { ClusterProcess, eventually, makeTempDir, ourUtlCommand } from '@etcd-ts/testkit'
import { runWell } from '../ctl/run-tool.ts'

void test('after a recovery, learners wait for the voter, and not for each other', async (t) => {
  const cluster = await ClusterProcess.start(t)
  await cluster.settled()
  await cluster.kill()
  const voter = cluster.member('m1').server
  const learners = cluster.members.slice(1).map(({ server }) => server)
  voter.flags = [`--data-dir=${join(makeTempDir(t, 'recovered'), 'data')}`]
  await runWell(
    ourUtlCommand(),
    'recover',
    ...cluster.members.map(({ server }) => server.dataDir),
    `--initial-advertise-peer-urls=${voter.peerUrl}`,
    '--yes',
    ...voter.flags,
  )
  for (const learner of learners) {
    rmSync(learner.dataDir, { recursive: true })
    learner.flags = ['--become-voter', '--initial-cluster-state=existing']
  }
  const startVoterLast = async (): Promise<void> => {
    for (const { log, peerUrl } of learners) {
      await log.waitFor(/failed to get cluster response/)
      assert.equal((await fetch(`${peerUrl}/version`, { signal: AbortSignal.timeout(5000) })).status, 503)
    }
    await voter.start()
  }
  await Promise.all([...learners.map((learner) => learner.start()), startVoterLast()])
  await eventually(
    'three voters',
    60_000,
    async () => (await cluster.memberList()).every(({ isLearner }) => !isLearner) || undefined,
  )
})
