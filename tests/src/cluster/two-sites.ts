/** A cluster of real members at two sites, and the recoveries of docs/operations/sites.md. benchmarks/sites.mjs times them. */
import assert from 'node:assert/strict'
import { renameSync } from 'node:fs'
import { join } from 'node:path'
import {
  type ClusterMember,
  type ClusterProcess,
  type Scope,
  makeTempDir,
  ourUtlCommand,
} from '@etcd-ts/testkit'
import { runWell } from '../ctl/run-tool.ts'

export type Site = readonly ClusterMember[]

/** Gives the links between two sites this round-trip time. */
export function separate(cluster: ClusterProcess, one: Site, other: Site, roundTripMs: number): void {
  for (const a of one)
    for (const b of other) {
      cluster.delay(a, b, roundTripMs / 2)
      cluster.delay(b, a, roundTripMs / 2)
    }
}

/** Sets `--initial-cluster` and its state for the member's next start, and adds flags. */
export function configure(
  { server }: ClusterMember,
  listed: Site,
  state: 'auto' | 'existing',
  ...flags: string[]
): void {
  const initialCluster = listed.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join()
  server.cluster = { ...server.cluster, initialCluster, state }
  server.flags = [...server.flags, ...flags]
}

/** Runs `etcdutl recover` on the directories of a stopped site. @returns its report */
export function runRecover(site: Site, ...flags: string[]): Promise<string> {
  return runWell(ourUtlCommand(), 'recover', ...site.map(({ server }) => server.dataDir), ...flags)
}

/** Starts a stopped site as a new cluster. Resolves when all its members serve. */
export async function recoverInPlace(site: Site, clusterId: bigint): Promise<void> {
  for (const member of site)
    configure(member, site, 'auto', '--restore-from=members', `--replace-cluster=${clusterId.toString(16)}`)
  await Promise.all(site.map((member) => member.start()))
}

/** Creates a new cluster from a stopped site with `etcdutl recover`. @returns its only voter, once that serves */
export async function recoverOffline(scope: Scope, site: Site): Promise<ClusterMember> {
  const recovered = join(makeTempDir(scope), 'recovered.etcd')
  const report = await runRecover(site, `--data-dir=${recovered}`, '--yes')
  const voter = site.find(({ name }) => report.includes(`with ${name} as its only voter`))
  assert.ok(voter !== undefined, report)
  voter.wipe()
  renameSync(recovered, voter.server.dataDir)
  await voter.start()
  return voter
}
