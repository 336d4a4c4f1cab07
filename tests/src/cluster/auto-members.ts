/** Real members with `--initial-cluster-state=auto` and mutual TLS. */
import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { rmSync } from 'node:fs'
import { promisify } from 'node:util'
import { authpb, etcdserverpb } from '@etcd-ts/api'
import {
  GrpcClient,
  type Scope,
  ServerProcess,
  WriteLoad,
  cleanEnvironment,
  eventually,
  ourCtlCommand,
} from '@etcd-ts/testkit'
import { localhost } from '../common/certificates.ts'
import { SOON_MS } from '../common/cluster-faults.ts'

const { AuthService, ClusterService, MaintenanceService } = etcdserverpb

export const tls = { ...localhost, caFile: localhost.certFile }
export const ROOT_PASSWORD = 'a:secret of root'
export const AS_ROOT = ['--user=root', `--password=${ROOT_PASSWORD}`]
/** The common name of the certificate. This user may write keys, but not change the membership. */
const WRITER = 'localhost'

export async function createServers(
  scope: Scope,
  count: number,
  flags: readonly string[] = [],
): Promise<ServerProcess[]> {
  const servers = []
  for (let i = 1; i <= count; i++)
    servers.push(
      await ServerProcess.create(scope, { name: `m${i}`, tls, flags: ['--bcrypt-cost=4', ...flags] }),
    )
  return servers
}

/** Sets `--initial-cluster` for their next starts. */
export function list(servers: readonly ServerProcess[], state: 'auto' | 'new' = 'auto'): void {
  const initialCluster = servers.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join()
  for (const server of servers) server.cluster = { initialCluster, state }
}

export async function withClient<T>(
  server: ServerProcess,
  use: (client: GrpcClient) => Promise<T>,
): Promise<T> {
  const client = new GrpcClient(server.endpoint, tls)
  return use(client).finally(() => client.close())
}

/** Starts those that are down, and waits until each knows exactly `servers` as the voters. @returns their ids */
export async function assemble(servers: readonly ServerProcess[]): Promise<bigint[]> {
  await Promise.all(servers.filter(({ running }) => !running).map((server) => server.start(SOON_MS)))
  const names = servers.map(({ name }) => name).join()
  const idOf = async (client: GrpcClient): Promise<bigint | undefined> => {
    const { header, members } = await client.call(ClusterService.MemberList, { linearizable: true })
    const voters = members.map(({ name, isLearner }) => (isLearner ? '' : name))
    return voters.toSorted().join() === names ? header!.memberId : undefined
  }
  return Promise.all(
    servers.map((server) =>
      withClient(server, (client) => eventually(`the voters ${names}`, SOON_MS, () => idOf(client))),
    ),
  )
}

export async function wipe(server: ServerProcess): Promise<void> {
  await server.kill()
  rmSync(server.dataDir, { recursive: true })
}

/** Starts a member, which must log that it waits for `reason`. */
export async function startWaiting(server: ServerProcess, reason: RegExp): Promise<void> {
  const from = server.log.lines.length
  server.spawn()
  await server.log.waitFor(new RegExp(`waiting to join or found the cluster.*${reason.source}`), {
    from,
    timeoutMs: SOON_MS,
  })
}

export function enableAuth(server: ServerProcess): Promise<void> {
  return withClient(server, async (client) => {
    for (const name of ['root', WRITER]) {
      await client.call(AuthService.UserAdd, { name, password: ROOT_PASSWORD })
      await client.call(AuthService.RoleAdd, { name })
      await client.call(AuthService.UserGrantRole, { user: name, role: name })
    }
    const perm = { permType: authpb.PermissionType.READWRITE, key: Buffer.of(0), rangeEnd: Buffer.of(0) }
    await client.call(AuthService.RoleGrantPermission, { name: WRITER, perm })
    await client.call(AuthService.AuthEnable, {})
  })
}

export function asRoot<T>(server: ServerProcess, use: (client: GrpcClient) => Promise<T>): Promise<T> {
  return withClient(server, async (client) => {
    client.token = (
      await client.call(AuthService.Authenticate, { name: 'root', password: ROOT_PASSWORD })
    ).token
    return use(client)
  })
}

/** @returns the standard output. @throws Error with the standard error, unless the exit code is 0 */
export async function etcdctl({ clientUrl }: ServerProcess, ...words: readonly string[]): Promise<string> {
  const files = [`--cacert=${tls.caFile}`, `--cert=${tls.certFile}`, `--key=${tls.keyFile}`]
  const [program, ...args] = [
    ...ourCtlCommand(),
    `--endpoints=${clientUrl}`,
    '--dial-timeout=30s',
    ...files,
    ...words,
  ]
  return (await promisify(execFile)(program!, args, { env: cleanEnvironment() })).stdout
}

export function startLoad(scope: Scope, servers: readonly ServerProcess[]): WriteLoad {
  const endpoints = (): string[] => servers.filter(({ running }) => running).map(({ endpoint }) => endpoint)
  return WriteLoad.start(scope, { endpoints, tls, writers: 2, pauseMs: 50 })
}

/** Stops the load. Every member must have all its acknowledged writes, and the same history. */
export async function checkLoad(load: WriteLoad, servers: readonly ServerProcess[]): Promise<void> {
  await load.progress(10)
  await load.stop()
  const hashes = new Set<number>()
  for (const server of servers) {
    await load.check(server.endpoint)
    hashes.add((await asRoot(server, (client) => client.call(MaintenanceService.HashKV, {}))).hash)
  }
  assert.equal(hashes.size, 1)
}
