// One case of the feature matrix: a member with a set of features, and the path by which clients reach it.
import { etcdserverpb } from '@etcd-ts/api'
import {
  type ClusterMember,
  type ClusterProcess,
  type GrpcClient,
  type Scope,
  ourServer,
} from '@etcd-ts/testkit'
import { signIn } from '../auth/users.ts'
import type { Address } from '../auth/wires.ts'
import { localhost, nameless } from '../common/certificates.ts'
import { startProxy } from '../common/proxies.ts'
import type { Features } from './cases.ts'
import { type AuditLine, LISTENER_TLS, type TwoMembers } from './two-members.ts'

interface Parts {
  readonly scope: Scope
  readonly features: Features
  readonly cluster: ClusterProcess
  /** The member under test. */
  readonly target: ClusterMember
  readonly other: ClusterMember
  readonly grpcAddress: Address
  readonly httpAddress: Address
}

export class World {
  readonly parts: Parts
  /**
   * A direct `root` client of a voter. That is the target unless it is a learner, so the target has applied this
   * client's writes.
   */
  readonly admin: GrpcClient
  readonly #members: TwoMembers

  private constructor(members: TwoMembers, parts: Parts) {
    this.#members = members
    this.parts = parts
    this.admin = (parts.target.isVoter ? parts.target : parts.other).grpc
  }

  static async start(scope: Scope, members: TwoMembers, features: Features): Promise<World> {
    const { member: target, other, addresses } = await members.arrange(features)
    const proxied = await addressesOf(scope, features, addresses[features.tls])
    return new World(members, { scope, features, cluster: members.cluster, target, other, ...proxied })
  }

  get hasAuth(): boolean {
    return this.parts.features.auth !== 'off'
  }

  /** A name that is unique in this case. */
  newName(): string {
    return this.#members.newName()
  }

  /**
   * Renews root's token, which a change to users or roles may have invalidated, and waits for the target to catch up.
   */
  async refresh(): Promise<void> {
    const { target, other, cluster } = this.parts
    if (this.hasAuth) target.grpc.token = other.grpc.token = await signIn(this.admin, 'root')
    if (!target.isVoter) await cluster.settled()
  }

  async revision(): Promise<number> {
    const { header } = await this.admin.call(etcdserverpb.KVService.Range, { key: Buffer.from('none') })
    return header!.revision
  }

  /** The lines that the target has written since the last call; undefined without an audit file. */
  newAuditLines(): AuditLine[] | undefined {
    return this.parts.features.audit === 'on' ? this.#members.newAuditLines() : undefined
  }
}

async function addressesOf(
  scope: Scope,
  { proxy }: Features,
  direct: Address,
): Promise<Pick<Parts, 'grpcAddress' | 'httpAddress'>> {
  if (proxy === 'off') return { grpcAddress: direct, httpAddress: direct }
  const args = [proxy, 'start', `--endpoints=${direct.endpoint}`]
  if (proxy === 'grpc-proxy' && direct.tls !== undefined) {
    const { certFile, keyFile } = nameless
    args.push(...LISTENER_TLS, `--cacert=${localhost.certFile}`, `--cert=${certFile}`, `--key=${keyFile}`)
  }
  const proxied = { ...direct, endpoint: (await startProxy(scope, ourServer(), args)).address }
  // The gRPC proxy has no JSON gateway.
  return { grpcAddress: proxied, httpAddress: proxy === 'gateway' ? proxied : direct }
}
