// The cluster that several cases of the feature matrix share.
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { etcdserverpb } from '@etcd-ts/api'
import { type ClusterMember, ClusterProcess, type Scope, makeTempDir, reservePort } from '@etcd-ts/testkit'
import { addCallers } from '../auth/check-row.ts'
import { QUICK_PASSWORDS, addUser, signIn } from '../auth/users.ts'
import type { Address } from '../auth/wires.ts'
import { localhost, nameless } from '../common/certificates.ts'
import type { Features } from './cases.ts'

const FLAGS = [
  QUICK_PASSWORDS,
  '--unsafe-no-fsync',
  '--strict-reconfig-check=false',
  '--max-learners=10',
  // Long enough that machine load never causes a leader change.
  '--election-timeout=50000',
  '--heartbeat-interval=500',
]

/** The TLS flags for the client listeners of members and the gRPC proxy. */
export const LISTENER_TLS = [
  `--cert-file=${localhost.certFile}`,
  `--key-file=${localhost.keyFile}`,
  `--trusted-ca-file=${nameless.certFile}`,
]

const CLIENT_TLS = {
  ca: readFileSync(localhost.certFile),
  cert: readFileSync(nameless.certFile),
  key: readFileSync(nameless.keyFile),
}

export interface AuditLine {
  readonly user?: string
  readonly address?: string
  readonly method: string
  readonly revision?: number
  readonly succeeded?: boolean
  readonly result: string
}

/** A member with a listener for each kind of TLS. */
export interface Listening {
  readonly member: ClusterMember
  readonly addresses: Readonly<Record<Features['tls'], Address>>
}

/** Two members, one of which writes an audit log. Initially, the second is a learner and authentication is disabled. */
export class TwoMembers {
  readonly cluster: ClusterProcess
  /** Keyed by whether the member writes the audit log. */
  readonly #byAudit: Readonly<Record<Features['audit'], Listening>>
  readonly #auditPath: string
  #auditBytes = 0
  #names = 0

  private constructor(cluster: ClusterProcess, on: Listening, off: Listening, auditPath: string) {
    this.cluster = cluster
    this.#byAudit = { on, off }
    this.#auditPath = auditPath
  }

  static async start(scope: Scope, tokens: string, auditAtLearner: Features['audit']): Promise<TwoMembers> {
    const jwt = `--auth-token=jwt,sign-method=HS256,priv-key=${nameless.keyFile},ttl=1h`
    const flags = [...FLAGS, tokens === 'jwt' ? jwt : '--auth-token-ttl=3600']
    const cluster = await ClusterProcess.create(scope, { size: 1, flags, env: withoutOptimizer(scope) })
    const auditPath = join(makeTempDir(scope, 'audit'), 'audit.json')
    const flagsFor = (isAudited: boolean): string[] => [
      '--enable-pprof',
      ...(isAudited ? [`--audit-file=${auditPath}`] : []),
    ]
    const first = await startListening(scope, cluster.members[0]!, flagsFor(auditAtLearner === 'off'))
    await addCallers(first.member.grpc)
    await addUser(first.member.grpc, 'root', 'root')
    const learner = await cluster.announce({ learner: true })
    const second = await startListening(scope, learner, flagsFor(auditAtLearner === 'on'))
    const [on, off] = auditAtLearner === 'on' ? [second, first] : [first, second]
    return new TwoMembers(cluster, on, off, auditPath)
  }

  /** Gives the target member its role, and enables or disables authentication. */
  async arrange({ audit, auth, role }: Features): Promise<Listening & { readonly other: ClusterMember }> {
    const { cluster } = this
    const [first, second] = cluster.members as [ClusterMember, ClusterMember]
    const target = this.#byAudit[audit]
    const other = target.member === first ? second : first
    const { AuthEnable, AuthDisable } = etcdserverpb.AuthService
    await first.grpc.call(auth === 'off' ? AuthDisable : AuthEnable, {})
    first.grpc.token = second.grpc.token = auth === 'off' ? undefined : await signIn(first.grpc, 'root')
    if (role !== 'learner') {
      if (!second.isVoter) await cluster.promote(second)
      await cluster.moveLeader(role === 'leader' ? target.member : other)
    }
    await cluster.settled()
    return { ...target, other }
  }

  /** A name that is unique in this cluster. */
  newName(): string {
    return `name-${++this.#names}`
  }

  /** The lines that have been written since the last call. */
  newAuditLines(): AuditLine[] {
    const bytes = readFileSync(this.#auditPath).subarray(this.#auditBytes)
    this.#auditBytes += bytes.length
    const lines = bytes.toString().split('\n').slice(0, -1)
    return lines.map((line) => JSON.parse(line) as AuditLine)
  }
}

/** These members run each function too seldom to repay optimizing it, which would take a quarter of their CPU time. */
function withoutOptimizer(scope: Scope): Record<string, string> {
  const preload = join(makeTempDir(scope, 'preload'), 'no-optimizer.cjs')
  // Deferred until the program has loaded, because its code cache is valid only with the default flags.
  writeFileSync(preload, "setImmediate(() => require('node:v8').setFlagsFromString('--no-turbofan'))")
  return { NODE_OPTIONS: `--require ${JSON.stringify(preload)}` }
}

async function startListening(
  scope: Scope,
  member: ClusterMember,
  flags: readonly string[],
): Promise<Listening> {
  const { server, endpoint } = member
  const [own, shared] = [`127.0.0.1:${await reservePort(scope)}`, `127.0.0.1:${await reservePort(scope)}`]
  const urls = `--listen-client-urls=${server.clientUrl},https://${own},http://${shared},https://${shared}`
  server.flags = [...server.flags, ...flags, urls, ...LISTENER_TLS, '--client-cert-auth']
  await member.start()
  const addresses = {
    off: { endpoint },
    'shared port': { endpoint: shared, tls: CLIENT_TLS },
    'own port': { endpoint: own, tls: CLIENT_TLS },
  }
  return { member, addresses }
}
