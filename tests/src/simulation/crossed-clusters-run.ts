/**
 * Two clusters with the same member names share a network. Their host names lead to each other's members, their volumes are
 * lost and copied, and their scaling is reversed at any moment, in the steps of the Helm chart.
 */
import { type Codec, etcdserverpb, etcdts } from '@etcd-ts/api'
import { Code } from '@etcd-ts/grpc'
import { HistoryError, SeededRandom, trace } from '@etcd-ts/testkit'
import { AutoCluster } from './auto-cluster.ts'
import type { Node } from './sim-node.ts'

const { MemberList, MemberRemove } = etcdserverpb.ClusterService
const { SetWanted } = etcdts.MembershipService
const STEPS = 24
const SIZE_MAX = 3

interface Rpc<Init, Response> {
  readonly path: string
  readonly request: Pick<Codec<unknown, Init>, 'encode'>
  readonly response: Pick<Codec<Response, never>, 'decode'>
}

/** The chart's hook, which goes through the first member. @returns false if it fails, which it may do halfway */
async function leaveExcept(cluster: AutoCluster, staying: readonly Node[]): Promise<boolean> {
  const first = staying[0]!
  const call = async <Init, Response>(
    method: Rpc<Init, Response>,
    request: Init,
  ): Promise<Response | undefined> => {
    if (!cluster.serving.includes(first) || !first.isReady) return undefined
    const reply = await cluster.settle(
      method.path,
      first.running!.call(method.path, method.request.encode(request)),
    )
    return reply?.status.code === Code.Ok ? method.response.decode(reply.bytes) : undefined
  }
  for (const node of new Set([...cluster.listed, ...staying])) {
    const wanted = staying.includes(node)
    if (!wanted) cluster.dismissed.add(node)
    if ((await call(SetWanted, { name: cluster.nameOf(node), wanted }))?.recorded !== true) return false
  }
  for (;;) {
    const { members } = (await call(MemberList, { linearizable: true })) ?? {}
    if (members === undefined || members.some(({ ID, isLearner }) => isLearner && ID === cluster.idOf(first)))
      return false
    const leaving = members.filter(({ peerURLs }) =>
      staying.every(({ peerUrl }) => !peerURLs.includes(peerUrl)),
    )
    if (leaving.length === 0) return true
    // Like the command, it removes those without data first, and only once the leader is among those that stay.
    const hasData = ({ ID }: etcdserverpb.Member): number =>
      Number(cluster.nodes.some((node) => cluster.idOf(node) === ID))
    const { leader } = cluster
    if (leader !== first && cluster.serving.includes(first)) leader?.loop.transferLeader(first.parts.memberId)
    await cluster.pass(200)
    if (cluster.leader !== first) return false
    if (
      (await call(MemberRemove, { ID: leaving.sort((a, b) => hasData(a) - hasData(b))[0]!.ID })) === undefined
    )
      return false
  }
}

/** @returns whether the hook has passed */
async function scale(cluster: AutoCluster, size: number, gapMs: number): Promise<boolean> {
  const staying = cluster.nodes.slice(0, size)
  cluster.note(`scaling to ${size}`)
  if (!(await leaveExcept(cluster, staying))) return false
  await cluster.pass(gapMs)
  for (const node of cluster.listed.slice(size)) if (node.process !== undefined) cluster.end(node, 'kill')
  cluster.listed.splice(0, Infinity, ...staying)
  return true
}

/** Like a kubelet, which also restarts a member that has exited after its removal. */
function restart(cluster: AutoCluster, node: Node): void {
  node.isRemoved = false
  cluster.restart(node)
}

/** @throws HistoryError */
export async function simulateCrossedClusters(seed: number): Promise<void> {
  const random = new SeededRandom(seed)
  const hasTokens = random.chance(0.5)
  const create = (at: number, beside?: AutoCluster): AutoCluster => {
    const flags = hasTokens ? [`--initial-cluster-token=token${at}`] : []
    const options = {
      members: at === 2 ? SIZE_MAX : random.pick([1, SIZE_MAX]),
      firstHost: 10 * at + 1,
      flags,
      trace,
    }
    const cluster = new AutoCluster(3 * seed + at, options, beside)
    while (cluster.nodes.length < SIZE_MAX) cluster.addNode()
    return cluster
  }
  const one = create(0)
  const clusters = [one, create(1, one)]
  /** Another namespace, into which volumes are copied. */
  const copies = create(2, one)
  const { tcp } = one.network
  const hosts = clusters.flatMap(({ nodes }) => nodes)

  const pass = async (ms: number): Promise<void> => {
    for (const cluster of [...clusters, copies]) await cluster.pass(ms / 3)
    if (copies.nodes.some(({ isReady }) => isReady)) throw new HistoryError('a copied volume serves clients')
    const ids = new Set(one.serving.map(({ parts }) => parts.cluster.id))
    if (clusters[1]!.serving.some(({ parts }) => ids.has(parts.cluster.id)))
      throw new HistoryError('a member is in the wrong cluster')
    for (const cluster of clusters)
      if (cluster.members().some((member) => cluster.nodeOf(member) === undefined))
        throw new HistoryError('a stranger was added')
  }
  const cross = (_: AutoCluster, node: Node): unknown =>
    tcp.names.set(node.name, { delayMs: 0, host: random.pick(hosts).name })
  const rescale = (cluster: AutoCluster): unknown =>
    scale(cluster, cluster.listed.length === 1 ? SIZE_MAX : 1, random.pick([0, 3000]))
  const troubles: ((cluster: AutoCluster, node: Node) => unknown)[] = [
    cross,
    cross,
    rescale,
    rescale,
    (_, node) => node.process?.die(),
    ({ listed }) => listed.forEach(({ process }) => process?.die()),
    (cluster, node) => {
      if (cluster.listed.length === 1) cluster.loseVolume(random.pick(cluster.nodes.slice(1)))
      else if (cluster.isOne() && cluster.leader!.loop.lastIndex === node.appliedIndex)
        cluster.loseVolume(node)
    },
    (cluster, node) => {
      const copy = copies.nodes[cluster.nodes.indexOf(node)]!
      if (cluster.idOf(node) === undefined || copy.starts > 0) return
      if (node.process !== undefined) cluster.end(node, 'kill')
      copy.host = node.host.copy()
      copies.restart(copy)
    },
  ]

  for (let step = 0; step < STEPS; step++) {
    if (random.chance(0.25)) one.network.heal()
    for (const cluster of clusters) {
      for (const node of cluster.listed) if (random.chance(0.8)) restart(cluster, node)
      if (random.chance(0.4)) await random.pick(troubles)(cluster, random.pick(cluster.listed))
      cluster.write()
    }
    await pass(random.pick([60, 300, 900, 2400]))
  }

  one.network.heal()
  for (const cluster of clusters) {
    // A hook that has failed halfway is rolled back. Nobody deletes a volume.
    for (
      let second = 0, isScaled = false;
      !(isScaled && cluster.isOne() && (await cluster.checkWrites(cluster.leader!)));
      second++
    ) {
      if (second === 90) throw new HistoryError(`the cluster stays incomplete: ${cluster.describe()}`)
      for (const node of cluster.listed) restart(cluster, node)
      isScaled ||= await scale(cluster, cluster.listed.length, 0)
      await pass(1000)
    }
  }
  for (const cluster of [...clusters, copies]) await cluster.close()
}
