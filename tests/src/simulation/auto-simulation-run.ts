/** Members start in any order, lose their volumes, are partitioned, and are killed at any I/O call or request. */
import { SeededRandom, trace } from '@etcd-ts/testkit'
import { AutoCluster } from './auto-cluster.ts'
import type { Node } from './sim-node.ts'

const STEPS = 30
/** About what a first start takes until the member has caught up. */
const IO_CALLS_PER_START = 150

/** @returns the journal @throws HistoryError */
export async function simulateAutoStart(seed: number): Promise<readonly string[]> {
  const random = new SeededRandom(seed)
  const cluster = new AutoCluster(seed, { members: random.pick([1, 3, 3, 3, 5]), trace })
  const { listed, network } = cluster
  const mayLoseQuorum = random.chance(0.25)
  let hasKeptQuorum = true
  let isHealing = false
  /** It keeps its volume: once its name is free, either host may rightly take it. */
  let impersonated: Node | undefined
  cluster.tampers.push((ports, { process }) => ({
    connect: (url, kind) => ({
      close: () => undefined,
      unary(path, ...rest) {
        if (!isHealing && !path.endsWith('List') && random.chance(0.15))
          ports.clock.setTimer(random.below(50), () => process!.die())
        const client = ports.connect(url, kind)
        return client.unary(path, ...rest).finally(() => client.close())
      },
    }),
  }))

  /** The volumes that count towards a quorum: the first ones, and later ones once all members know them as voters. */
  const settled = new Set(listed.map(({ host }) => host))
  const loseVolume = (node: Node): void => {
    const others = listed.filter((each) => each !== node)
    const keepsQuorum = others.filter(({ host }) => settled.has(host)).length > listed.length / 2
    // Nothing can tell a cluster that has lost every volume from one that never was.
    const isRemembered = others.some((each) => cluster.idOf(each) !== undefined)
    if (node === impersonated || !(keepsQuorum || (mayLoseQuorum && isRemembered))) return
    hasKeptQuorum &&= keepsQuorum
    cluster.loseVolume(node, isRemembered && random.chance(0.3) ? 'corrupt' : 'empty')
  }
  const troubles: ((node: Node) => void)[] = [
    loseVolume,
    loseVolume,
    (node) => node.process?.die(),
    (node) => {
      const others = cluster.nodes.filter((each) => each !== node && random.chance(0.8))
      network.partition(
        [node.address],
        others.map(({ address }) => address),
      )
    },
    (node) => network.cut(node.address, random.pick(listed).address),
    (node) => {
      if (!cluster.isOne() || cluster.nodes.length > listed.length) return
      if (listed.length < 5 && random.chance(0.7)) listed.push(cluster.addNode(), cluster.addNode())
      else if (listed.length > 1) {
        cluster.addImpostor(node, random.pick(['own', 'same'] as const))
        impersonated = node
      }
    },
  ]

  for (let step = 0; step < STEPS; step++) {
    for (const node of cluster.nodes.filter(({ isUp }) => !isUp && random.chance(0.6))) {
      cluster.restart(node)
      if (random.chance(0.25))
        node.process!.dieAtCall(node.process!.calls + 1 + random.below(IO_CALLS_PER_START))
    }
    if (random.chance(0.3)) network.heal()
    if (random.chance(0.4)) random.pick(troubles)(random.pick(listed))
    cluster.write()
    await cluster.pass(random.pick([20, 100, 500, 1500]))
    if (cluster.isOne()) for (const { host } of listed) settled.add(host)
  }

  isHealing = true
  if (hasKeptQuorum) {
    await cluster.rejoin()
    for (const node of listed) while (!(await cluster.checkWrites(node))) await cluster.rejoin()
  } else {
    network.heal()
    for (const node of listed) cluster.restart(node)
    await cluster.pass(5000)
    if (cluster.leader !== undefined) await cluster.checkWrites(cluster.leader)
  }
  await cluster.close()
  return cluster.journal
}
