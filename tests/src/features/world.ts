// One case of the feature matrix: two members, and what stands between one of them and its clients.
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { etcdserverpb } from '@etcd-ts/api'
import {
  type ClusterMember,
  ClusterProcess,
  type GrpcClient,
  type Scope,
  makeTempDir,
  ourServer,
  reservePort,
} from '@etcd-ts/testkit'
import { addCallers } from '../auth/check-row.ts'
import { QUICK_PASSWORDS, addUser, signIn } from '../auth/users.ts'
import type { Address } from '../auth/wires.ts'
import { localhost, nameless } from '../common/certificates.ts'
import { startProxy } from '../common/proxies.ts'
import type { Features } from './cases.ts'

export interface AuditLine {
  readonly user?: string
  readonly address?: string
  readonly method: string
  readonly revision?: number
  readonly succeeded?: boolean
  readonly result: string
}

const FLAGS = [
  QUICK_PASSWORDS,
  '--unsafe-no-fsync',
  '--strict-reconfig-check=false',
  '--max-learners=10',
  // No load of the machine changes the leader.
  '--election-timeout=50000',
]

interface Parts {
  readonly scope: Scope
  readonly features: Features
  readonly cluster: ClusterProcess
  /** The member that has the features. */
  readonly target: ClusterMember
  readonly other: ClusterMember
  readonly grpcAddress: Address
  readonly httpAddress: Address
  readonly auditPath: string
}

export class World {
  readonly parts: Parts
  /** Calls a voter directly, as `root`: the target unless it is a learner, so that it has applied what this has done. */
  readonly admin: GrpcClient
  #names = 0
  #auditBytes = 0

  private constructor(parts: Parts) {
    this.parts = parts
    this.admin = (parts.target.isVoter ? parts.target : parts.other).grpc
  }

  static async start(scope: Scope, features: Features): Promise<World> {
    const { audit, auth, tls, role } = features
    const jwt = `--auth-token=jwt,sign-method=HS256,priv-key=${nameless.keyFile},ttl=1h`
    const flags = [...FLAGS, auth === 'jwt' ? jwt : '--auth-token-ttl=3600']
    const cluster = await ClusterProcess.create(scope, { size: 1, flags })
    const first = cluster.members[0]!
    const auditPath = join(makeTempDir(scope, 'audit'), 'audit.json')
    const secure = `127.0.0.1:${await reservePort(scope)}`
    const giveFeatures = ({ server }: ClusterMember): void => {
      server.flags = [
        ...flags,
        ...(audit === 'on' ? [`--audit-file=${auditPath}`] : []),
        ...(tls === 'off' ? [] : memberTlsFlags(`${server.clientUrl},https://${secure}`)),
        `--tls-processes=${tls === 'processes' ? 1 : 0}`,
      ]
    }
    if (role === 'leader') giveFeatures(first)
    await first.start()
    await addCallers(first.grpc)
    await addUser(first.grpc, 'root', 'root')
    const second = await cluster.announce({ learner: true })
    if (role !== 'leader') giveFeatures(second)
    const [target, other] = role === 'leader' ? [first, second] : [second, first]
    const direct = tls === 'off' ? { endpoint: target.endpoint } : { endpoint: secure, tls: clientTls() }
    const [addresses] = await Promise.all([addressesOf(scope, features, direct), second.start()])
    if (role !== 'learner') await cluster.promote(second)
    const world = new World({ scope, features, cluster, target, other, auditPath, ...addresses })
    if (auth !== 'off') await world.admin.call(etcdserverpb.AuthService.AuthEnable, {})
    await world.refresh()
    return world
  }

  get hasAuth(): boolean {
    return this.parts.features.auth !== 'off'
  }

  /** A name that this world has not used. */
  newName(): string {
    return `name-${++this.#names}`
  }

  /** Renews the token of `root`, which a change of users or roles may have ended, and lets the target catch up. */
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
    if (this.parts.features.audit === 'off') return undefined
    const bytes = readFileSync(this.parts.auditPath).subarray(this.#auditBytes)
    this.#auditBytes += bytes.length
    return bytes
      .toString()
      .split('\n')
      .slice(0, -1)
      .map((line) => JSON.parse(line) as AuditLine)
  }
}

function clientTls(): Address['tls'] {
  const { certFile, keyFile } = nameless
  return { ca: readFileSync(localhost.certFile), cert: readFileSync(certFile), key: readFileSync(keyFile) }
}

const LISTENER_TLS = [
  `--cert-file=${localhost.certFile}`,
  `--key-file=${localhost.keyFile}`,
  `--trusted-ca-file=${nameless.certFile}`,
]

function memberTlsFlags(urls: string): string[] {
  return [`--listen-client-urls=${urls}`, ...LISTENER_TLS, '--client-cert-auth']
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
