/** One severe fault of one member, under the load of both client libraries. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'
import { etcdserverpb } from '@etcd-ts/api'
import { eventually, ourCtlCommand } from '@etcd-ts/testkit'
import { LOAD, launchGoClients, startOurClients, value } from './clients.ts'
import { type Member, createMembers, leaderOf, startMembers } from './cluster.ts'
import { FAULT_MS, faults } from './faults.ts'
import { serveNames } from './name-server.ts'
import type { ClientResult } from './observations.ts'
import { type Command, launch, shell } from './sandbox.ts'

const WARM_UP_MS = 500
const CHECK_AFTER_MS = 5000
const CHECK_TIMEOUT_MS = 3000
const RECOVERY_MS = 4000
const PATIENCE_MS = 20_000

export interface RowPlan {
  readonly fault: string
  readonly role: 'leader' | 'follower'
  readonly command: Command
  readonly goClient: string
}

export interface RowResult {
  readonly go: ClientResult
  readonly ours: ClientResult
  /** The faulty member comes first. */
  readonly checks: readonly { name: string; serves: boolean; unreadiness: string | undefined }[]
  readonly doctor: { readonly namesVictim: boolean; readonly findings: readonly string[] }
  readonly hasExited: boolean
}

interface DoctorOutput {
  readonly findings: readonly { message: string; members: readonly { endpoint?: string }[] }[]
  readonly notReady?: readonly { endpoint: string }[]
}

/** The images are in memory, so that clusters that run side by side share no disk. */
export function mountVolume(directory: string): Promise<string> {
  return shell(
    `mkfs.ext4 -q -m 0 ${directory}.img 2G`,
    `mkdir ${directory}`,
    `mount -o loop,noinit_itable ${directory}.img ${directory}`,
  )
}

async function check(member: Member): Promise<RowResult['checks'][number]> {
  const [serves, unreadiness] = await Promise.all([
    member.put('check', value, CHECK_TIMEOUT_MS),
    member.unreadiness(CHECK_TIMEOUT_MS),
  ])
  return { name: member.name, serves, unreadiness }
}

async function runDoctor(
  endpoints: readonly string[],
  victim: Member,
  logFile: string,
): Promise<RowResult['doctor']> {
  const command = [...ourCtlCommand(), `--endpoints=${endpoints.join()}`, 'doctor', '--write-out=json']
  const output = await text(launch(command, ['ignore', 'pipe', 'inherit']).stdout!)
  writeFileSync(logFile, output)
  const { findings, notReady = [] } = JSON.parse(output) as DoctorOutput
  const named = [notReady, ...findings.map(({ members }) => members)]
  return {
    namesVictim: named.some((members) => members.length === 1 && members[0]!.endpoint === victim.url),
    findings: findings.map(({ message }) => message),
  }
}

export async function keysOf({ grpc }: Member): Promise<string[]> {
  const all = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0), keysOnly: true, serializable: true }
  const { kvs } = await eventually('the keys', PATIENCE_MS, () =>
    grpc.call(etcdserverpb.KVService.Range, all),
  )
  return kvs.map(({ key }) => Buffer.from(key).toString())
}

/** Starts the cluster and its load. @returns the measurement */
export async function prepareRow(plan: RowPlan, logs: string): Promise<() => Promise<RowResult>> {
  const fault = faults.find(({ name }) => name === plan.fault)!
  const members = await createMembers({ data: '/run', logs })
  const silentNames = await serveNames(members)
  for (const { directories } of members) await Promise.all(Object.values(directories).map(mountVolume))
  await startMembers(members, () => plan.command, fault.peerUrlOf)
  const leader = await leaderOf(members)
  const followers = members.filter((member) => member !== leader)
  const victim = plan.role === 'leader' ? leader : followers[0]!
  const witness = followers[1]!
  const others = members.filter((member) => member !== victim)
  const endpoints = [victim, ...others].map(({ url }) => url)

  // These puts do not wait for each other, so that a gap in the events is not just that of a writer.
  setInterval(() => void witness.put(LOAD.watchedKey, value, LOAD.timeoutMs), LOAD.pauseMs)
  const { seen: go } = launchGoClients(plan.goClient, LOAD, endpoints, join(logs, 'go-client.log'))
  const ours = await startOurClients(members)
  await eventually('an event at every watcher', PATIENCE_MS, () =>
    Promise.resolve(
      [go, ours].every((seen) => seen.detailsOf('event').length === members.length) || undefined,
    ),
  )
  for (const method of ['Watch', 'LeaseKeepAlive']) {
    await eventually(
      `a ${method} stream of each library at ${victim.name}`,
      LOAD.timeoutMs,
      async () => (await victim.callsOf(method)) >= 2 || undefined,
    )
  }

  return async () => {
    await sleep(WARM_UP_MS)
    if ((await leaderOf(members)) !== leader) throw new Error('the leader changed before the fault')
    if ([go, ours].some((seen) => seen.detailsOf('lost').length > 0))
      throw new Error('a lease was lost before the fault')
    const fromMs = performance.now()
    const heal = await fault.inject({ victim, others, silentNames })
    writeFileSync(join(logs, 'fault.log'), `${new Date().toISOString()} ${victim.name}: ${fault.name}\n`)
    await sleep(CHECK_AFTER_MS)
    const checks = Promise.all([victim, ...others].map(check))
    const doctor = runDoctor(endpoints, victim, join(logs, 'doctor.json'))
    await sleep(FAULT_MS - CHECK_AFTER_MS)
    await heal?.()
    const { hasExited } = victim
    if (hasExited) victim.start()
    await sleep(RECOVERY_MS)
    const period = { fromMs, toMs: performance.now() }
    const keys = await keysOf(witness)
    return {
      go: go.result(period, keys),
      ours: ours.result(period, keys),
      checks: await checks,
      doctor: await doctor,
      hasExited,
    }
  }
}
