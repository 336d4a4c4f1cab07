/**
 * An operator restores a cluster offline, with its old flags, and may get it wrong: each member gets one of two backups,
 * starts empty, or keeps its old data because the operator stopped halfway. The members start late, and crash at any I/O call.
 *
 * A correct restore must give one cluster. Members that all started anew must never serve different data. With an old
 * member among them they may, and then `doctor` must report it.
 */
import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { etcdserverpb } from '@etcd-ts/api'
import { TransportClient } from '@etcd-ts/client'
import { diagnose } from '@etcd-ts/client/diagnostics'
import { type Member, dataPaths, restoreSnapshot } from '@etcd-ts/data-dir'
import { Code, GrpcError, type Transport } from '@etcd-ts/grpc'
import { type Logger, silentLogger } from '@etcd-ts/server'
import { type Scope, SimHost, makeTempDir, trace } from '@etcd-ts/testkit'
import { type ClusterPlant, DATA_DIR, SimCluster } from './sim-cluster.ts'
import type { Node } from './sim-node.ts'
import { ROWS, copyRestored, exported } from './sim-restore.ts'

const { KVService, LeaseService } = etcdserverpb
const PATHS = dataPaths(DATA_DIR)
const ORIGINS = ['first', 'second', 'empty', 'old'] as const
type Origin = (typeof ORIGINS)[number]

export type Outcome = 'agreed' | 'exited' | 'reported'

class RestoredCluster extends SimCluster {
  /** Matches the errors with which a member may exit. */
  allowedExit: RegExp | undefined
  exits = 0
  #writes = 0

  override fail(error: unknown): void {
    if (error instanceof Error && error.cause instanceof Error && this.allowedExit?.test(error.cause.message))
      this.exits++
    else super.fail(error)
  }

  override loggerOf(node: Node): Logger {
    // Restored members count their terms from 1 again.
    return { ...super.loggerOf(node), info() {} }
  }

  /** Sends a put to every leader. */
  write(lease = 0n): void {
    const { path, request } = KVService.Put
    for (const { running } of this.serving.filter(({ loop }) => loop.isLeader))
      void running!.call(path, request.encode({ key: Buffer.from(`key ${this.#writes++}`), lease }))
  }

  /** Two backups that differ in a key, or only in a lease. */
  async saveBackups(directory: string): Promise<void> {
    for (const name of ['first', 'second']) {
      const { path, request } = LeaseService.LeaseGrant
      if (this.random.chance(0.3))
        void this.leader!.running!.call(path, request.encode({ ID: BigInt(name.length), TTL: 600n }))
      else for (let left = this.random.between(1, 10); left > 0; left--) this.write()
      await this.pass(500)
      await this.rejoin()
      writeFileSync(
        join(directory, name),
        await this.settle('a backup', exported(this.leader!.parts.backend)),
      )
    }
  }

  async restore(
    node: Node,
    snapshot: string,
    members: readonly Member[],
    bumpRevision: number,
  ): Promise<void> {
    const memberId = members.find(({ name }) => name === node.name)!.id
    const dataDir = `${snapshot}-${node.name}`
    await restoreSnapshot({
      snapshot,
      dataDir,
      walDir: '',
      memberId,
      members,
      skipHashCheck: true,
      bumpRevision,
      logger: silentLogger,
    })
    const tool = node.host.start()
    await this.settle('a restore', copyRestored(dataPaths(dataDir), PATHS, members, tool))
    tool.look((disk, backend) => backend.load(disk, join(PATHS.snap, ROWS)))
    node.host.end('kill')
  }

  /** The distinct results of a linearizable read of all keys, and the members that gave one. */
  async readAll(): Promise<{ readonly results: ReadonlySet<string>; readonly nodes: readonly Node[] }> {
    const { path, request, response } = KVService.Range
    const all = request.encode({ key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) })
    const [results, nodes] = [new Set<string>(), [] as Node[]]
    const read = async (node: Node): Promise<void> => {
      const reply = await node.running!.call(path, all)
      if (reply?.status.code !== Code.Ok) return
      const { header, kvs } = response.decode(reply.bytes)
      results.add(
        `${header!.revision}: ${kvs.map(({ key, modRevision }) => `${Buffer.from(key).toString()}@${modRevision}`).join()}`,
      )
      nodes.push(node)
    }
    await this.settle('the reads', Promise.all(this.serving.filter(({ isReady }) => isReady).map(read)))
    return { results, nodes }
  }

  async doctorFindsDivergence(nodes: readonly Node[]): Promise<boolean> {
    const down = () => Promise.reject(new GrpcError(Code.Unavailable, 'connection refused'))
    const transports = new Map(
      nodes.map((node) => [`http://${node.name}:2379`, this.network.transportTo(node, 'root')]),
    )
    const endpoints = [...transports.keys()]
    const transportAt = (endpoint: string): Transport =>
      transports.get(endpoint) ?? { unary: down, stream: down }
    const client = new TransportClient({
      transport: transportAt(endpoints[0]!),
      transportAt,
      endpoints,
      clock: this.clock,
      retries: false,
    })
    const { findings } = await this.settle('doctor', diagnose(client))
    return findings.some(({ kind }) => kind === 'diverged')
  }
}

/** @throws on a violation */
export async function simulateOfflineRestore(
  scope: Scope,
  seed: number,
  plant: ClusterPlant = {},
): Promise<Outcome> {
  const flags = seed % 3 === 0 ? [] : ['--snapshot-count=100000', '--snapshot-catchup-entries=5000']
  const cluster = new RestoredCluster(seed, {
    members: 3,
    flags,
    plant,
    trace,
    hasWireClients: true,
  })
  try {
    const origins = await restoreAll(cluster, makeTempDir(scope))
    await startWithCrashes(cluster)
    if (origins.size === 1) await cluster.rejoin()
    await cluster.pass(2000)
    const { results, nodes } = await cluster.readAll()
    const text = `${[...origins].join()}: ${[...results].join(' | ')}`
    assert(results.size <= 1 || origins.has('old'), `members that started anew serve different data; ${text}`)
    if (nodes.length > 1 && (results.size > 1 || !origins.has('old')))
      assert.equal(await cluster.doctorFindsDivergence(nodes), results.size > 1, `doctor is wrong; ${text}`)
    return results.size > 1 ? 'reported' : cluster.exits > 0 ? 'exited' : 'agreed'
  } finally {
    await cluster.close()
  }
}

async function restoreAll(cluster: RestoredCluster, directory: string): Promise<ReadonlySet<Origin>> {
  const { random, nodes, clock } = cluster
  cluster.found()
  await cluster.rejoin()
  await cluster.saveBackups(directory)
  const members = cluster.members().map((member) => ({ ...member, clientUrls: [] }))
  const isCorrect = random.chance(0.25)
  const origins = nodes.map((): Origin => (isCorrect ? 'second' : random.pick(ORIGINS)))
  cluster.note(`the members start from ${origins.join()}`)
  // Beside an old member, the others have forgotten entries and votes, which Raft may notice in several ways.
  if (new Set(origins).size > 1)
    cluster.allowedExit = origins.includes('old') ? /./ : /started from different data/
  const bumpRevision = random.pick([0, 1000])
  for (const [i, node] of nodes.entries()) {
    const origin = origins[i]!
    if (origin !== 'old' || random.chance(0.5)) cluster.end(node, 'kill')
    if (origin === 'old') continue
    node.host = new SimHost(random.fork(), { clock })
    if (origin !== 'empty') await cluster.restore(node, join(directory, origin), members, bumpRevision)
  }
  return new Set(origins)
}

async function startWithCrashes(cluster: RestoredCluster): Promise<void> {
  const { random } = cluster
  for (let round = 0; round < 14; round++) {
    const hasFaults = round < 10
    for (const node of cluster.nodes.filter(({ isUp }) => !isUp)) {
      if (hasFaults && random.chance(0.5)) continue
      cluster.restart(node)
      if (hasFaults && random.chance(0.4)) node.process!.dieAtCall(random.between(1, 200))
    }
    if (!hasFaults) for (const { process } of cluster.up) process!.dieAtCall(Infinity)
    // The leases of the backups.
    for (const lease of [0n, 5n, 6n]) cluster.write(lease)
    await cluster.pass(random.between(100, 1000))
  }
}
