/** The severe faults. All are injected in the kernel, because Go makes its system calls without the C library. */
import { spawnSync } from 'node:child_process'
import { readdirSync, statSync, writeFileSync } from 'node:fs'
import { open, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Member } from './cluster.ts'
import { type Command, atExit, execute, launch, shell } from './sandbox.ts'

export const FAULT_MS = 12_000
export const SYNCS = 'fsync,fdatasync'
const WRITES = 'write,writev,pwrite64,pwritev'
const META_PAGES_BYTES = 8192

interface Sides {
  readonly victim: Member
  readonly others: readonly Member[]
}

interface Target extends Sides {
  readonly silentNames: Set<string>
}

type Volume = keyof Member['directories']
export type Heal = () => unknown

interface Fault {
  readonly name: string
  readonly peerUrlOf?: (member: Member) => string
  readonly inject: (target: Target) => Heal | Promise<Heal | undefined> | undefined
}

/** Packets are dropped where they arrive, because a sender's own firewall would tell its TCP stack. */
async function drop(rules: readonly (readonly [receiver: Member, match: string])[]): Promise<Heal> {
  const nft = ({ inside }: Member, script: string): Promise<string> => execute([...inside, 'nft', script])
  const chain = 'add table ip fault; add chain ip fault input { type filter hook input priority 0; }'
  await Promise.all(
    rules.map(([member, match]) => nft(member, `${chain}; add rule ip fault input ${match} drop`)),
  )
  return () => Promise.all(rules.map(([member]) => nft(member, 'delete table ip fault')))
}

const from = (members: readonly Member[]): string =>
  `ip saddr { ${members.map(({ address }) => address).join()} }`

function dropBetweenPeers({ victim, others }: Sides, match = ''): Promise<Heal> {
  return drop([
    [victim, `${from(others)} ${match}`],
    ...others.map((other) => [other, `${from([victim])} ${match}`] as const),
  ])
}

export const losePackets = (sides: Sides, percent: number): Promise<Heal> =>
  dropBetweenPeers(sides, `numgen random mod 100 < ${percent}`)

function filesOf({ directories }: Member, volume: Volume): string[] {
  if (volume === 'database') return [join(directories.database, 'data/member/snap/db')]
  return readdirSync(join(directories.WAL, 'wal')).map((name) => join(directories.WAL, 'wal', name))
}

/** @param effect such as `delay_enter=1s` */
export function strace(calls: string, effect: string): Command {
  return ['strace', '-f', '-qq', '-s0', '--signal=none', `--trace=${calls}`, `--inject=${calls}:${effect}`]
}

function intercept(victim: Member, volume: Volume, command: Command): Heal {
  const trace = `${victim.logFile}.strace`
  writeFileSync(trace, '')
  const paths = filesOf(victim, volume).flatMap((file) => ['-P', file])
  const tracer = launch([...command, '-o', trace, ...paths, '-p', String(victim.process.pid)], 'inherit')
  return () => {
    tracer.kill('SIGKILL')
    if (statSync(trace).size === 0) throw new Error(`strace intercepted no call on the ${volume}`)
  }
}

export async function freeze(directory: string): Promise<Heal> {
  const thaw = (): unknown => spawnSync('fsfreeze', ['--unfreeze', directory])
  // A process that waits for a frozen file system cannot be killed.
  atExit(thaw)
  await execute(['fsfreeze', '--freeze', directory])
  return thaw
}

async function fill(victim: Member, volume: Volume): Promise<Heal> {
  const filler = join(victim.directories[volume], 'filler')
  // Both commands take what they can get, and then fail.
  await shell(`fallocate -l 1T ${filler} || cat /dev/zero 2>&1 >> ${filler} | grep 'No space left'`)
  // etcd has preallocated more WAL than this load writes in half an hour.
  const detach = volume === 'WAL' ? intercept(victim, volume, strace(WRITES, 'error=ENOSPC')) : undefined
  return () => rm(filler).then(detach)
}

async function corrupt({ victim }: Target): Promise<undefined> {
  const file = await open(filesOf(victim, 'database')[0]!, 'r+')
  const garbage = Buffer.alloc((await file.stat()).size - META_PAGES_BYTES, 'garbage')
  await file.write(garbage, 0, garbage.length, META_PAGES_BYTES)
  await file.close()
}

async function resetPeerConnections({ inside }: Member): Promise<void> {
  const closed = await execute([
    ...inside,
    'ss',
    '-HKt',
    'state',
    'established',
    'sport = 2380 or dport = 2380',
  ])
  if (closed === '') throw new Error('ss closed no connection: the kernel needs CONFIG_INET_DIAG_DESTROY')
}

/** Only new connections need DNS. The healthy members reconnect once look-ups of the silent name have piled up. */
async function silenceName({ victim, others, silentNames }: Target): Promise<Heal> {
  silentNames.add(victim.hostname)
  await resetPeerConnections(victim)
  void sleep(FAULT_MS * 0.7).then(() => resetPeerConnections(others[0]!))
  return () => silentNames.clear()
}

export function pause(victim: Member): Heal {
  victim.process.kill('SIGSTOP')
  return () => victim.process.kill('SIGCONT')
}

export const faults: readonly Fault[] = [
  { name: 'killed', inject: ({ victim }) => void victim.process.kill('SIGKILL') },
  { name: 'paused', inject: ({ victim }) => pause(victim) },
  { name: 'partitioned', inject: dropBetweenPeers },
  { name: 'partitioned one way', inject: ({ victim, others }) => drop([[victim, from(others)]]) },
  { name: '60% packet loss', inject: (target) => losePackets(target, 60) },
  { name: 'large packets lost', inject: (target) => dropBetweenPeers(target, 'meta length > 1400') },
  ...(['WAL', 'database'] as const).flatMap((volume): Fault[] => [
    {
      name: `${volume} slow`,
      inject: ({ victim }) => intercept(victim, volume, strace(SYNCS, 'delay_enter=500ms')),
    },
    {
      name: `${volume} hung`,
      inject: ({ victim }) => intercept(victim, volume, strace(SYNCS, 'delay_enter=600s')),
    },
    { name: `${volume} frozen`, inject: ({ victim }) => freeze(victim.directories[volume]) },
    { name: `${volume} full`, inject: ({ victim }) => fill(victim, volume) },
  ]),
  { name: 'database corrupt', inject: corrupt },
  { name: 'slow DNS', peerUrlOf: ({ hostname }) => `http://${hostname}:2380`, inject: silenceName },
]
