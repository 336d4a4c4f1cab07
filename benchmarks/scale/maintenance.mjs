// The steps that an operator takes with any store.
import { join } from 'node:path'
import { setTimeout } from 'node:timers/promises'
import { etcdserverpb } from '@etcd-ts/api'
import { call, statusOf } from '../servers.mjs'
import { newCluster, runTool } from './product.mjs'
import { step } from './step.mjs'

const { ClusterService, KVService, MaintenanceService } = etcdserverpb
const RETRY_MS = 50

/** Restarts the only member. */
export async function restart(cluster) {
  await cluster.stop()
  await step('restart', undefined, () => cluster.start())
}

/** @returns a function that starts the learner, and promotes it when it has caught up */
export async function addLearner(product, cluster, flags) {
  const [member] = newCluster(product, 1, [...flags, '--initial-cluster-state=existing']).members
  await member.choosePorts()
  const added = await call(cluster, ClusterService.MemberAdd, { peerURLs: [member.peerUrl], isLearner: true })
  cluster.members.push(member)
  return async () => {
    await cluster.startMember(member)
    await promote(cluster, added.member.ID)
    await cluster.caughtUp(member)
  }
}

export async function joinMember(product, cluster, flags) {
  await step('a second member joins', cluster, await addLearner(product, cluster, flags))
}

async function promote(cluster, ID) {
  try {
    await call(cluster, ClusterService.MemberPromote, { ID })
  } catch (error) {
    if (!error.message.includes('in sync with leader')) throw error
    await setTimeout(RETRY_MS)
    await promote(cluster, ID)
  }
}

export async function compact(cluster) {
  const revision = BigInt((await statusOf(cluster)).header.revision)
  await step('compaction', cluster, () => call(cluster, KVService.Compact, { revision, physical: true }))
}

export async function defragment(cluster) {
  await step('defragmentation', cluster, () => call(cluster, MaintenanceService.Defragment))
}

/** Saves a snapshot, and replaces the cluster with one member that is restored from it. */
export async function backUpAndRestore(product, cluster) {
  const restored = newCluster(product, 1)
  const [member] = restored.members
  const file = join(member.folder, 'snapshot.db')
  await step('backup', cluster, () =>
    runTool(product, 'etcdctl', [`--endpoints=${cluster.clientUrl}`, 'snapshot', 'save', file]),
  )
  cluster.kill()
  await cluster.calm()
  cluster.remove()
  await member.choosePorts()
  // The start counts, because etcd-ts converts the database then.
  await step('restore and first start', undefined, async () => {
    await runTool(product, 'etcdutl', [
      'snapshot',
      'restore',
      file,
      '--name=m1',
      `--data-dir=${member.dataDirectory}`,
      `--initial-cluster=m1=${member.peerUrl}`,
      `--initial-advertise-peer-urls=${member.peerUrl}`,
    ])
    await restored.start()
  })
}
