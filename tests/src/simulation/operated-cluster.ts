import type { Codec } from '@etcd-ts/api'
import { type ClusterOptions, SimCluster } from './sim-cluster.ts'
import type { Node } from './sim-node.ts'

/** A simulated cluster of three members, for tests that script each request. */
export class OperatedCluster extends SimCluster {
  static async start(options: ClusterOptions = {}): Promise<OperatedCluster> {
    const cluster = new OperatedCluster(1, {
      members: 3,
      time: { speed: 1, wallOffsetMs: 0 },
      ...options,
      flags: ['--snapshot-count=100000', '--strict-reconfig-check=false', ...(options.flags ?? [])],
    })
    cluster.found()
    await cluster.rejoin()
    return cluster
  }

  get follower(): Node {
    return this.serving.find((node) => node !== this.leader)!
  }

  /** @returns the error message, which is empty on success */
  async ask<Message, Init>(
    method: { readonly path: string; readonly request: Codec<Message, Init> },
    request: Init,
    node = this.leader!,
  ): Promise<string> {
    const reply = await this.settle(
      method.path,
      node.running!.call(method.path, method.request.encode(request)),
    )
    return reply!.status.message
  }
}
