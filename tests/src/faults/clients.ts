/** The load during a fault, which runs until the process exits. */
import { openSync } from 'node:fs'
import { createInterface } from 'node:readline'
import type { Writable } from 'node:stream'
import { setTimeout as sleep } from 'node:timers/promises'
import { Etcd } from '@etcd-ts/client'
import { eventually } from '@etcd-ts/testkit'
import type { Member } from './cluster.ts'
import { type Observation, Observations } from './observations.ts'
import { launch } from './sandbox.ts'

export const LOAD = {
  watchedKey: 'watched',
  valueBytes: 2048,
  leasesPerMember: 2,
  ttl: 5,
  pauseMs: 100,
  timeoutMs: 5000,
}
export const value = Buffer.alloc(LOAD.valueBytes, 'x')
const CONNECT_MS = 1000

/** @param program built from benchmarks/go-client/faults */
export function launchGoClients(
  program: string,
  settings: object,
  endpoints: readonly string[],
  logFile: string,
): { seen: Observations; input: Writable } {
  const seen = new Observations()
  const child = launch(
    [program, JSON.stringify(settings), ...endpoints],
    ['pipe', 'pipe', openSync(logFile, 'w')],
  )
  createInterface(child.stdout!).on('line', (line) => {
    const [kind, ...detail] = line.split(' ')
    seen.add(kind as Observation, detail.join(' '))
  })
  child.on('exit', () => {
    throw new Error(`the Go client has exited; see ${logFile}`)
  })
  return { seen, input: child.stdin! }
}

/** A client takes its connections in turn, so the same calls after different members put streams on every member. */
export async function advanceTo(member: Member, etcd: Etcd): Promise<void> {
  const before = await member.callsOf('Range')
  await eventually(`a request at ${member.name}`, LOAD.timeoutMs, async () => {
    await etcd.get(LOAD.watchedKey)
    return (await member.callsOf('Range')) > before || undefined
  })
}

/** @returns as many clients as members, each connected to all */
export async function connectOurClients(members: readonly Member[]): Promise<Etcd[]> {
  const clients = members.map(() => new Etcd(members.map(({ url }) => url)))
  await Promise.all(clients.map((etcd) => etcd.get(LOAD.watchedKey)))
  await sleep(CONNECT_MS)
  return clients
}

export async function holdLease(etcd: Etcd, key: string, ttl: number, seen: Observations): Promise<void> {
  const lease = await etcd.lease(ttl)
  lease.signal.addEventListener('abort', () => seen.add('lost', key))
  await etcd.put(key, '', { lease })
  seen.add('leased', key)
}

export async function startOurClients(members: readonly Member[]): Promise<Observations> {
  const seen = new Observations()
  const clients = await connectOurClients(members)
  for (const [i, etcd] of clients.entries()) {
    await advanceTo(members[i]!, etcd)
    const watch = etcd.watch(LOAD.watchedKey)
    await watch.ready
    follow(watch, String(i), seen).catch((error: Error) => seen.add('failed', `watch: ${error.message}`))
    for (let j = 0; j < LOAD.leasesPerMember; j++)
      await holdLease(etcd, `ours/lease/${i}/${j}`, LOAD.ttl, seen)
  }
  void write(new Etcd(members.map(({ url }) => url)), seen)
  return seen
}

async function follow(watch: AsyncIterable<unknown>, watcher: string, seen: Observations): Promise<void> {
  for await (const _ of watch) seen.add('event', watcher)
}

async function write(etcd: Etcd, seen: Observations): Promise<never> {
  for (;;) {
    await etcd.put('ours/written', value, { timeoutMs: LOAD.timeoutMs }).then(
      () => seen.add('wrote'),
      (error: Error) => seen.add('failed', error.message),
    )
    await sleep(LOAD.pauseMs)
  }
}
