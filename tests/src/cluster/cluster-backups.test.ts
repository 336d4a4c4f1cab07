// Backups are taken while clients write and members are killed. Every backup, and every revision of a continuous
// backup, must be a state that the cluster really had.
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { test } from 'node:test'
import {
  SeededRandom,
  Workload,
  checkCluster,
  count,
  eventually,
  firstSeed,
  listSteps,
  makeTempDir,
  ourCtlCommand,
  ourUtlCommand,
} from '@etcd-ts/testkit'
import { SOON_MS, others, startCluster } from '../common/cluster-faults.ts'
import { runTool, runWell } from '../ctl/run-tool.ts'
import { RunningCtl } from '../ctl/running-ctl.ts'

const kills = count({ ci: 2, local: 1 })
const RESTORED = 4
const ctl = ourCtlCommand()
const utl = ourUtlCommand()

void test(`${kills} members are killed while backups are made (seed ${firstSeed})`, async (t) => {
  const random = new SeededRandom(firstSeed)
  const cluster = await startCluster(t)
  const workload = Workload.start(t, {
    endpoints: () => cluster.endpoints,
    step: listSteps(),
    seed: firstSeed,
  })
  const folder = join(makeTempDir(t, 'backups'), 'folder')
  const endpoints = `--endpoints=${cluster.endpoints.join()}`
  const keeper = new RunningCtl(t, ctl, [endpoints, 'snapshot', 'save', '--every=1s', folder])
  await keeper.printed('Snapshot saved at')

  const databases: string[] = []
  for (let kill = 0; kill < kills; kill++) {
    await workload.acknowledged(20, SOON_MS)
    const member = random.pick(cluster.members)
    await member.kill()
    const { endpoint } = random.pick(others(cluster.members, member))
    const path = `${folder}-${kill}.db`
    await runWell(ctl, `--endpoints=${endpoint}`, 'snapshot', 'save', path)
    databases.push(path)
    await member.start()
  }
  t.diagnostic(await checkCluster(cluster, workload, { kind: 'lists' }))

  const { revision: newest } = await cluster.assertEqualHashes()
  await eventually('the newest revision in the folder', SOON_MS, async () => {
    const { stdout } = await runTool(ctl, 'snapshot', 'status', folder, '-w', 'json')
    return (JSON.parse(stdout) as { revision: number }).revision === newest || undefined
  })
  const { firstRevision } = JSON.parse(await runWell(ctl, 'snapshot', 'status', folder, '-w', 'json')) as {
    firstRevision: number
  }
  for (let i = 0; i < RESTORED; i++) {
    const revision = i === 0 ? newest : random.between(firstRevision, newest)
    const dataDir = `${folder}-restored-${i}`
    await runWell(
      utl,
      'snapshot',
      'restore',
      '--bump-revision=0',
      folder,
      `--rev=${revision}`,
      `--data-dir=${dataDir}`,
    )
    databases.push(join(dataDir, 'member', 'snap', 'db'))
  }
  for (const path of databases) {
    const found = JSON.parse(await runWell(utl, 'hashkv', path, '-w', 'json')) as {
      readonly hash: number
      readonly hashRevision: number
    }
    assert.equal(found.hash, (await cluster.assertEqualHashes(found.hashRevision)).hash, path)
  }
  assert.doesNotMatch(keeper.stderr, /but the member has/)
})
