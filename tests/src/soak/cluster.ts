/** The cluster of a soak run: three members with mutual TLS, authentication, an audit log and automatic compaction. */
import { once } from 'node:events'
import { readFileSync, writeFileSync } from 'node:fs'
import type { IncomingMessage } from 'node:http'
import { get } from 'node:https'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { Client, Etcd, prefix } from '@etcd-ts/client'
import {
  type ClusterMember,
  ClusterProcess,
  type FaultInjector,
  type Scope,
  type ServerProgram,
  type TlsFiles,
  freeAfter,
  ourServer,
} from '@etcd-ts/testkit'
import { localhost } from '../common/certificates.ts'
import { SOON_MS } from '../common/cluster-faults.ts'

/** Without a password, this certificate authenticates the user `localhost`, who is an administrator. */
export const tlsFiles: TlsFiles = { caFile: localhost.certFile, ...localhost }

const cert = readFileSync(localhost.certFile)
const tls = { ca: cert, cert, key: readFileSync(localhost.keyFile) }
const credentials = { username: 'app', password: 'soak' }

/** Short retention, so that everything that is bounded reaches its bound in the first minutes. */
const FLAGS = [
  '--auto-compaction-retention=1m',
  '--compact-hash-check-time=10s',
  '--snapshot-count=2000',
  '--snapshot-catchup-entries=500',
  '--max-snapshots=2',
  '--max-wals=2',
  '--auth-token-ttl=60',
  '--scrub-interval=5m',
  // A client authenticates about once a second, and hashing would otherwise be much of the load.
  '--bcrypt-cost=4',
]

/** The names of a member's audit files begin with this. They are in its data directory. */
export const AUDIT_FILE = 'audit.json'

/** The flags of a member. */
export function flagsOf(dataDir: string): string[] {
  return [...FLAGS, `--audit-file=${join(dataDir, AUDIT_FILE)}`]
}

/**
 * @param logDirectory receives the logs of the last members when `scope` ends
 * @param first the program of the first member
 */
export async function startSecureCluster(
  scope: Scope,
  disks: FaultInjector,
  logDirectory: string,
  first: ServerProgram = ourServer(),
): Promise<ClusterProcess> {
  const programs = [first, ourServer(), ourServer()]
  const cluster = await ClusterProcess.create(scope, {
    programs,
    links: true,
    tls: tlsFiles,
    env: disks.environment(),
  })
  freeAfter(scope, () => {
    for (const { name, server } of cluster.members) {
      writeFileSync(join(logDirectory, `${name}.log`), server.log.lines.join('\n'))
    }
  })
  for (const { server } of cluster.members) server.flags = flagsOf(server.dataDir)
  await cluster.start()

  const etcd = new Etcd({ endpoints: cluster.endpoints, tls, timeoutMs: SOON_MS })
  freeAfter(scope, () => etcd.close())
  await etcd.roles.add('root')
  for (const name of ['root', 'localhost']) {
    await etcd.users.add(name)
    await etcd.users.grant(name, 'root')
  }
  await etcd.roles.add('app')
  await etcd.roles.grant('app', { keys: prefix('/'), access: 'readwrite' })
  await etcd.users.add(credentials.username, credentials.password)
  await etcd.users.grant(credentials.username, 'app')
  await etcd.setAuthentication(true)
  await etcd.close()
  return cluster
}

/** How long a member's reads have waited for the disk since it started. */
export async function coldReadSecondsOf({ server }: ClusterMember): Promise<number> {
  const [response] = (await once(get(`${server.clientUrl}/metrics`, tls), 'response')) as [IncomingMessage]
  return Number(/^etcd_ts_disk_cold_read_seconds_total (\S+)/m.exec(await text(response))?.[1])
}

/** A client that authenticates with a password, and may use the keys under `/`. */
export function connect({ endpoints }: ClusterProcess): Client {
  return Client.create({ endpoints, tls, credentials, healthChecks: true })
}
