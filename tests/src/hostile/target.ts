// The member that hostile clients visit, and the checks that follow.
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { setTimeout } from 'node:timers/promises'
import { createSecureContext } from 'node:tls'
import { etcdserverpb, hexId } from '@etcd-ts/api'
import {
  type ClusterOptions,
  ClusterProcess,
  GrpcClient,
  GrpcError,
  type Scope,
  ServerProcess,
  type TlsFiles,
  checkLoggedErrors,
  eventually,
  freeAfter,
  reservePort,
} from '@etcd-ts/testkit'
import { QUICK_PASSWORDS, addRole, addUser, signIn } from '../auth/users.ts'
import { localhost } from '../common/certificates.ts'
import type { Scrape } from '../metrics/scrape.ts'
import { type Page, checkGauges, scrape } from './gauges.ts'
import { DATA_PREFIX } from './holders.ts'
import { KEY, LEASE_ID, NAME } from './messages.ts'
import type { Header } from './odd-values.ts'
import type { Address } from './visit.ts'

const { AuthService, KVService, LeaseService, MaintenanceService, AlarmAction } = etcdserverpb

export interface TargetOptions {
  readonly hasTls?: boolean
  readonly hasAuth?: boolean
  /** Whether the member is a follower in a cluster of three. Default: it is the only member. */
  readonly isFollower?: boolean
  readonly flags?: readonly string[]
  /** The number of keys, among which 1 MB is divided. Default: 2,000. */
  readonly keys?: number
}

const TLS_FILES: TlsFiles = { ...localhost, caFile: localhost.certFile }
const WAIT_MS = 60_000
const WRITE_PAUSE_MS = 10

export class Target {
  readonly server: ServerProcess
  /** A well-behaved client, which is `root` if authentication is enabled. */
  readonly admin: GrpcClient
  readonly addresses: Readonly<Record<'client' | 'peer' | 'metrics', Address>>
  /** The headers of a peer in the same cluster that is not a member. */
  peerHeaders: readonly Header[] = []
  /** The tokens that `repair` has obtained for an ordinary user. All but the last have been revoked. */
  readonly userTokens: string[] = []
  readonly #hasAuth: boolean
  #first: Scrape | undefined

  private constructor(server: ServerProcess, metricsPort: number, hasAuth: boolean) {
    const cert = readFileSync(localhost.certFile)
    const secureContext = createSecureContext({ ca: cert, cert, key: readFileSync(localhost.keyFile) })
    const tls = server.tlsFiles && { secureContext }
    this.server = server
    this.admin = new GrpcClient(server.endpoint, server.tlsFiles)
    this.addresses = {
      client: { port: server.clientPort, tls },
      peer: { port: server.peerPort, tls },
      metrics: { port: metricsPort },
    }
    this.#hasAuth = hasAuth
  }

  static async start(
    scope: Scope,
    { hasTls, hasAuth = false, isFollower = false, flags = [], keys = 2000 }: TargetOptions,
  ): Promise<Target> {
    const metricsPort = await reservePort(scope)
    const metricsUrls = `--listen-metrics-urls=http://127.0.0.1:${metricsPort}`
    const options = {
      flags: [QUICK_PASSWORDS, '--enable-v2', '--unsafe-no-fsync', ...flags],
      ...(hasTls && { tls: TLS_FILES }),
    }
    const [server, ...peers] = isFollower
      ? await createFollower(scope, options)
      : [await ServerProcess.create(scope, options)]
    server.flags = [...server.flags, metricsUrls]
    await server.start()
    const target = new Target(server, metricsPort, hasAuth)
    freeAfter(scope, () => target.admin.close())
    await target.#fill(keys)
    if (isFollower) await waitForProbes([server, ...peers])
    return target
  }

  async #fill(keys: number): Promise<void> {
    const { admin } = this
    for (let txn = 0; txn < keys / 100; txn++) {
      const success = Array.from({ length: 100 }, (_, i) => ({
        request: {
          case: 'requestPut' as const,
          value: { key: Buffer.from(`${DATA_PREFIX}${txn}/${i}`), value: Buffer.alloc(1e6 / keys) },
        },
      }))
      await admin.call(KVService.Txn, { success })
    }
    await addRole(admin, 'user', [['READWRITE', NAME, '\0']])
    await addUser(admin, 'user', 'user')
    if (this.#hasAuth) await addUser(admin, 'root', 'root')
    await this.repair()
    const { header, version } = await admin.call(MaintenanceService.Status, {})
    this.peerHeaders = Object.entries({
      'x-etcd-cluster-id': hexId(header!.clusterId),
      'x-server-from': '1',
      'x-server-version': version,
      'x-min-cluster-version': '3.0.0',
    })
  }

  get metricsPage(): Page {
    return { port: this.addresses.metrics.port, path: '/metrics' }
  }

  /** Records the values to which the gauges must return. */
  async recordGauges(): Promise<void> {
    this.#first = await scrape(this.metricsPage)
  }

  /** Undoes the valid requests that would make later ones fail early, and revokes the ordinary user's token. */
  async repair(): Promise<void> {
    const { admin } = this
    // Hostile requests that are still in flight may undo any step.
    await eventually('the member to accept writes', WAIT_MS, async () => {
      assert.ok(this.server.running, `the member has exited; last lines:\n${this.server.log.tail()}`)
      if (this.#hasAuth) await this.#repairAuth()
      for (const alarm of (await admin.call(MaintenanceService.Alarm, {})).alarms)
        await admin.call(MaintenanceService.Alarm, { ...alarm, action: AlarmAction.DEACTIVATE })
      await admin.call(LeaseService.LeaseGrant, { ID: LEASE_ID, TTL: 3600n }).catch(unless(/already exists/))
      return this.#put()
    })
  }

  #put(): Promise<object> {
    return this.admin.call(KVService.Put, { key: Buffer.from(KEY), value: Buffer.alloc(1000) })
  }

  /** Writes steadily until `work` is done, so that watchers have events and the backend has a commit pending. */
  async writeDuring(work: Promise<void>): Promise<void> {
    const done = work.then(() => true)
    while (!(await Promise.race([done, setTimeout(WRITE_PAUSE_MS, false)])))
      await Promise.race([done, this.#put()])
  }

  async #repairAuth(): Promise<void> {
    const { admin } = this
    admin.token = undefined
    if (!(await admin.call(AuthService.AuthStatus, {})).enabled) await admin.call(AuthService.AuthEnable, {})
    admin.token = await signIn(admin, 'root')
    await admin.call(AuthService.UserChangePassword, { name: 'user', password: 'user' })
    admin.token = await signIn(admin, 'root')
    this.userTokens.push(await signIn(admin, 'user'))
  }

  /** Waits until the member has released everything. */
  async checkGauges(): Promise<void> {
    await checkGauges(this.metricsPage, this.#first!).catch((cause: unknown) => {
      checkLoggedErrors('the member', this.server.log.lines)
      throw new Error(`the member has not recovered; last lines:\n${this.server.log.tail(5)}`, { cause })
    })
  }

  /** Checks that the member has released everything, serves, and stops on SIGTERM. */
  async checkAndStop({ acceptsWrites = true } = {}): Promise<void> {
    await this.checkGauges()
    if (acceptsWrites) await this.repair()
    const { count } = await this.admin.call(KVService.Range, { key: Buffer.from(`${DATA_PREFIX}0/0`) })
    assert.equal(count, 1)
    const { code, signal } = await this.server.stop()
    assert.ok(code === 0 || signal === 'SIGTERM', `the member stopped with ${code ?? signal}`)
  }
}

/** Starts two members of a cluster of three. @returns the third, which will find a leader when it is started, and those two */
async function createFollower(
  scope: Scope,
  options: ClusterOptions,
): Promise<[ServerProcess, ...ServerProcess[]]> {
  const [follower, ...others] = (await ClusterProcess.create(scope, options)).members
  await Promise.all(others.map((member) => member.start()))
  return [follower!.server, ...others.map(({ server }) => server)]
}

/** A member keeps a connection for probing each peer, which it opens a few seconds after its start. */
async function waitForProbes(members: readonly ServerProcess[]): Promise<void> {
  for (const { clientPort } of members) {
    await eventually('a member to probe its peers', WAIT_MS, async () => {
      const { values } = await scrape({ port: clientPort, path: '/metrics' })
      const probed = [...values].filter(
        ([series, count]) =>
          series.startsWith('etcd_network_peer_round_trip_time_seconds_count') && count > 0,
      )
      return probed.length === members.length - 1 || undefined
    })
  }
}

function unless(expected: RegExp): (error: unknown) => void {
  return (error) => {
    if (!(error instanceof GrpcError && expected.test(error.text))) throw error
  }
}
