/** Three members, each in its own network namespace, on a bridge that the clients share. */
import type { ChildProcess } from 'node:child_process'
import { openSync } from 'node:fs'
import { join } from 'node:path'
import { etcdserverpb } from '@etcd-ts/api'
import { GrpcClient, HttpClient, eventually } from '@etcd-ts/testkit'
import { type Command, launch, shell, succeeds } from './sandbox.ts'

export const BRIDGE_ADDRESS = '10.0.0.254'
const START_TIMEOUT_MS = 60_000

interface Directories {
  readonly data: string
  readonly logs: string
}

export class Member {
  readonly name: string
  readonly address: string
  readonly hostname: string
  readonly url: string
  readonly directories: { readonly WAL: string; readonly database: string }
  readonly logFile: string
  /** The prefix of a command that runs in the member's network namespace. */
  readonly inside: Command
  readonly grpc: GrpcClient
  readonly #http: HttpClient
  #process: ChildProcess | undefined

  constructor(number: number, { data, logs }: Directories) {
    this.name = `m${number}`
    this.address = `10.0.0.${number}`
    this.hostname = `${this.name}.cluster.test`
    this.url = `http://${this.address}:2379`
    this.directories = { WAL: join(data, `${this.name}-wal`), database: join(data, `${this.name}-database`) }
    this.logFile = join(logs, `${this.name}.log`)
    this.inside = ['nsenter', `--net=/run/netns/${this.name}`]
    this.grpc = new GrpcClient(`${this.address}:2379`)
    this.#http = new HttpClient(this.url)
  }

  get process(): ChildProcess {
    return this.#process!
  }

  get hasExited(): boolean {
    return this.process.exitCode !== null || this.process.signalCode !== null
  }

  /** @param command by default, that of the previous start */
  start(command: Command = this.process.spawnargs): void {
    const log = openSync(this.logFile, 'a')
    this.#process = launch(command, ['ignore', log, log])
  }

  async ready(): Promise<void> {
    await eventually(`${this.name} to be ready`, START_TIMEOUT_MS, async () => {
      if (this.hasExited) throw new Error(`${this.name} has exited; see ${this.logFile}`)
      return (await this.unreadiness(START_TIMEOUT_MS)) === undefined || undefined
    })
  }

  status(): Promise<etcdserverpb.StatusResponse> {
    return this.grpc.call(etcdserverpb.MaintenanceService.Status, {})
  }

  /** @returns whether the put succeeded */
  put(key: string, value: Uint8Array, timeoutMs: number): Promise<boolean> {
    return succeeds(
      this.grpc.call(etcdserverpb.KVService.Put, { key: Buffer.from(key), value }, { timeoutMs }),
    )
  }

  /** How many calls of a gRPC method the member has received. */
  async callsOf(method: string): Promise<number> {
    const { body } = await this.#http.get('/metrics')
    const series = `^grpc_server_started_total.grpc_method="${method}",grpc_service="etcdserverpb.* (.+)$`
    return Number(new RegExp(series, 'm').exec(body)?.[1] ?? 0)
  }

  /** @returns why `/readyz` fails, or undefined if it passes */
  async unreadiness(timeoutMs: number): Promise<string | undefined> {
    try {
      const { status, body } = await this.#http.send('GET', '/readyz', '', {}, AbortSignal.timeout(timeoutMs))
      return status === 200 ? undefined : (/^\[-\](.*)/m.exec(body)?.[1] ?? body.trim())
    } catch {
      return 'no response'
    }
  }
}

export async function createMembers(directories: Directories): Promise<Member[]> {
  const members = [1, 2, 3].map((number) => new Member(number, directories))
  await shell(
    'mount -t tmpfs tmpfs /run',
    'ip link set lo up',
    'ip link add name switch up type bridge',
    `ip address add ${BRIDGE_ADDRESS}/24 dev switch`,
    ...members.flatMap(({ name, address }) => [
      `ip netns add ${name}`,
      `ip link add name ${name} up master switch type veth peer name eth0 netns ${name}`,
      `ip -n ${name} address add ${address}/24 dev eth0`,
      `ip -n ${name} link set eth0 up`,
      `ip -n ${name} link set lo up`,
    ]),
  )
  return members
}

/** Resolves once all members are ready. @param peerUrlOf how they know each other */
export async function startMembers(
  members: readonly Member[],
  commandOf: (member: Member) => Command,
  peerUrlOf = ({ address }: Member): string => `http://${address}:2380`,
): Promise<void> {
  for (const member of members) {
    member.start([
      ...member.inside,
      ...commandOf(member),
      `--name=${member.name}`,
      `--data-dir=${member.directories.database}/data`,
      `--wal-dir=${member.directories.WAL}/wal`,
      `--listen-client-urls=${member.url}`,
      `--advertise-client-urls=${member.url}`,
      `--listen-peer-urls=http://${member.address}:2380`,
      `--initial-advertise-peer-urls=${peerUrlOf(member)}`,
      `--initial-cluster=${members.map((each) => `${each.name}=${peerUrlOf(each)}`).join()}`,
    ])
  }
  for (const member of members) await member.ready()
}

export async function termOf(members: readonly Member[]): Promise<number> {
  return Math.max(...(await Promise.all(members.map(async (member) => (await member.status()).raftTerm))))
}

export function leaderOf(members: readonly Member[]): Promise<Member> {
  return eventually('a leader', START_TIMEOUT_MS, async () => {
    const statuses = await Promise.all(members.map((member) => member.status()))
    return members[statuses.findIndex(({ header, leader }) => header?.memberId === leader)]
  })
}
