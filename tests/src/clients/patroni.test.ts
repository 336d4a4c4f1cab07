// Patroni manages PostgreSQL failover through our server. The holder of a leased key is the primary, and a replica
// takes over when the key disappears. With `etcd:` Patroni uses the v2 API. With `etcd3:` it uses the JSON gateway
// and authenticates, also over TLS.
import assert from 'node:assert/strict'
import { type ChildProcess, execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { chownSync, copyFileSync, existsSync, readFileSync, readdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, test } from 'node:test'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import {
  GrpcClient,
  OutputLog,
  type Scope,
  ServerProcess,
  eventually,
  findProgram,
  freeAfter,
  makeTempDir,
  reservePorts,
  skipWithout,
  tier,
} from '@etcd-ts/testkit'
import { QUICK_PASSWORDS, addRole, addUser, enableAuth, signInAtAll } from '../auth/users.ts'
import { faultFlags, startCluster } from '../common/cluster-faults.ts'
import { pythonOfV2 } from './python.ts'

const run = promisify(execFile)
const POSTGRES = '/usr/lib/postgresql'
const TTL_S = 5
const WAIT_MS = 120_000

const patroni = findProgram('patroni')
const postgresBin = existsSync(POSTGRES)
  ? readdirSync(POSTGRES).map((version) => join(POSTGRES, version, 'bin'))[0]
  : undefined
const skip =
  skipWithout(patroni, 'patroni') ??
  skipWithout(postgresBin, 'postgresql') ??
  skipWithout(userIds(), 'a user postgres') ??
  false

/** The ids of PostgreSQL's user, since it refuses to run as root. Undefined if that user does not exist. */
function userIds(): { uid: number; gid: number } | undefined {
  const [uid, gid] = [process.getuid?.() ?? 1, process.getgid?.() ?? 1]
  if (uid !== 0) return { uid, gid }
  const [, user, group] = /^postgres:[^:]*:(\d+):(\d+):/m.exec(readFileSync('/etc/passwd', 'utf8')) ?? []
  return user === undefined ? undefined : { uid: Number(user), gid: Number(group) }
}

/** The API that Patroni uses: the name of the section in its configuration. */
type Dcs = 'etcd3' | 'etcd'

/** A Patroni with its PostgreSQL. */
class Node {
  readonly name: string
  readonly log = new OutputLog()
  readonly #port: number
  readonly #dir: string
  readonly #dataDir: string
  readonly #config: string
  #child: ChildProcess | undefined

  constructor(scope: Scope, name: string, dcs: object, [port, apiPort]: readonly number[]) {
    this.name = name
    this.#port = port ?? 0
    this.#dir = makeTempDir(scope, 'patroni')
    this.#dataDir = join(this.#dir, 'data')
    this.#config = join(this.#dir, 'patroni.yml')
    writeFileSync(this.#config, JSON.stringify(this.#settings(dcs, apiPort ?? 0)))
    const { uid = -1, gid = -1 } = userIds() ?? {}
    chownSync(this.#dir, uid, gid)
    freeAfter(scope, () => this.kill())
  }

  start(): void {
    this.log.reopen()
    const child = spawn(patroni ?? '', [this.#config], {
      ...userIds(),
      cwd: this.#dir,
      env: { PATH: process.env['PATH'], HOME: this.#dir, PYTHONUNBUFFERED: '1' },
      stdio: ['ignore', 'pipe', 'pipe'],
    })
    this.#child = child
    this.log.follow(child.stdout)
    this.log.follow(child.stderr)
  }

  /** Sends SIGKILL to Patroni and to PostgreSQL. */
  async kill(): Promise<void> {
    const child = this.#child
    if (child === undefined) return
    this.#child = undefined
    const ended = once(child, 'exit')
    child.kill('SIGKILL')
    await ended
    const pidFile = join(this.#dataDir, 'postmaster.pid')
    if (!existsSync(pidFile)) return
    const pid = Number(readFileSync(pidFile, 'utf8').split('\n')[0])
    try {
      process.kill(pid, 'SIGKILL')
    } catch {
      // It has already exited.
    }
  }

  /** The result of a statement, or undefined if the server is down or rejects it. */
  async sql(statement: string): Promise<string | undefined> {
    const words = ['-h', '127.0.0.1', '-p', String(this.#port), '-U', 'postgres', '-XAtqc', statement]
    try {
      const { stdout } = await run(join(postgresBin ?? '', 'psql'), words, { timeout: 120_000 })
      return stdout.trim()
    } catch {
      return undefined
    }
  }

  /** Waits until a statement has this result. */
  async gives(statement: string, result: string): Promise<void> {
    await eventually(`${this.name} to answer ${result} to ${statement}`, WAIT_MS, async () => {
      const given = await this.sql(statement)
      return given === result ? true : undefined
    }).catch((error: unknown) => {
      throw new Error(`${String(error)}; its last lines:\n${this.log.tail(30)}`, { cause: error })
    })
  }

  #settings(dcs: object, apiPort: number): object {
    const parameters = { fsync: 'off', shared_buffers: '16MB', unix_socket_directories: this.#dir }
    return {
      scope: 'test',
      name: this.name,
      restapi: { listen: `127.0.0.1:${apiPort}`, connect_address: `127.0.0.1:${apiPort}` },
      ...dcs,
      bootstrap: {
        dcs: {
          ttl: TTL_S,
          loop_wait: 1,
          retry_timeout: 10,
          postgresql: { use_pg_rewind: false, parameters },
        },
        initdb: [{ encoding: 'UTF8' }, { locale: 'C' }, 'no-sync'],
        pg_hba: ['host all all 127.0.0.1/32 trust', 'host replication all 127.0.0.1/32 trust'],
      },
      postgresql: {
        listen: `127.0.0.1:${this.#port}`,
        connect_address: `127.0.0.1:${this.#port}`,
        data_dir: this.#dataDir,
        bin_dir: postgresBin,
        pgpass: join(this.#dir, 'pgpass'),
        basebackup: [{ checkpoint: 'fast' }, 'no-sync'],
        remove_data_directory_on_diverged_timelines: true,
        authentication: {
          superuser: { username: 'postgres', password: 'none' },
          replication: { username: 'replicator', password: 'none' },
        },
        parameters,
      },
    }
  }
}

const IS_REPLICA = 'select pg_is_in_recovery()'
const COUNT = 'select count(*) from numbers'

/**
 * Enables authentication.
 * @returns Patroni's credentials
 */
async function withUser(grpc: GrpcClient): Promise<object> {
  await addRole(grpc, 'patroni', [['READWRITE', '/service/', '/service0']])
  await addUser(grpc, 'patroni', 'patroni')
  await enableAuth(grpc)
  // This version lists the members before authenticating, unless discovery is turned off.
  return { username: 'patroni', password: 'patroni', use_proxies: true }
}

/** A replica follows, takes over when the primary is killed, and the old primary comes back. */
async function failOver(scope: Scope, api: Dcs): Promise<void> {
  const cluster = await startCluster(scope, {
    flags: (program) => [...faultFlags(program), QUICK_PASSWORDS],
  })
  const ports = await reservePorts(scope, 4)
  const user = api === 'etcd3' ? await withUser(cluster.members[0]!.grpc) : {}
  if (api === 'etcd3') await signInAtAll(cluster.members)
  const dcs = { [api]: { hosts: cluster.endpoints, ...user } }
  const [first, second] = [
    new Node(scope, 'first', dcs, ports.slice(0, 2)),
    new Node(scope, 'second', dcs, ports.slice(2)),
  ]
  first.start()
  await first.gives(IS_REPLICA, 'f')
  second.start()
  await first.gives('create table if not exists numbers (n int)', '')
  await first.gives('insert into numbers select generate_series(1, 1000)', '')
  await second.gives(IS_REPLICA, 't')
  await second.gives(COUNT, '1000')

  await first.kill()
  await second.gives(IS_REPLICA, 'f')
  await second.gives('insert into numbers values (1001)', '')
  first.start()
  await first.gives(IS_REPLICA, 't')
  await first.gives(COUNT, '1001')

  for (const { name, log } of [first, second]) {
    const line = log.find(/watchprefix failed|KVCache|refresh_lease|lease disappeared/)
    assert.equal(line, undefined, name)
  }

  // The leader of the etcd cluster is killed as well. The primary keeps its role.
  const leader = await cluster.leader()
  await leader.kill()
  await cluster.leader({ among: cluster.members.filter((member) => member !== leader) })
  await second.gives('insert into numbers values (1002)', '')
  await first.gives(COUNT, '1002')
  assert.equal(await second.sql(IS_REPLICA), 'f')
}

/** A member that only clients with a certificate reach. @returns Patroni's settings for it */
async function secureMember(scope: Scope): Promise<object> {
  const [port = 0, plainPort = 0] = await reservePorts(scope, 2)
  const folder = makeTempDir(scope, 'certificates')
  const { uid = -1, gid = -1 } = userIds() ?? {}
  const [certificate, key] = ['localhost.crt', 'localhost.key'].map((name) => {
    const path = join(folder, name)
    copyFileSync(fileURLToPath(new URL(`../../../packages/server/testdata/${name}`, import.meta.url)), path)
    chownSync(path, uid, gid)
    return path
  })
  chownSync(folder, uid, gid)
  await ServerProcess.start(scope, {
    flags: [
      QUICK_PASSWORDS,
      `--listen-client-urls=https://127.0.0.1:${port},http://127.0.0.1:${plainPort}`,
      `--advertise-client-urls=https://127.0.0.1:${port}`,
      `--cert-file=${certificate}`,
      `--key-file=${key}`,
      `--trusted-ca-file=${certificate}`,
    ],
  })
  const admin = new GrpcClient(`127.0.0.1:${plainPort}`)
  freeAfter(scope, () => admin.close())
  const files = { cacert: certificate, cert: certificate, key }
  return { protocol: 'https', hosts: [`127.0.0.1:${port}`], ...files, ...(await withUser(admin)) }
}

void test('Patroni uses a member that wants a certificate and a password', { skip }, async (t) => {
  const node = new Node(t, 'only', { etcd3: await secureMember(t) }, await reservePorts(t, 2))
  node.start()
  await node.gives(IS_REPLICA, 'f')
})

// Side by side, because both mostly wait.
void describe(
  'Patroni with PostgreSQL goes on when its primary and a member of etcd are killed',
  { concurrency: true, skip, ...tier('long') },
  () => {
    void test('with etcd3 and a password', (t) => failOver(t, 'etcd3'))
    const withoutV2 = skipWithout(pythonOfV2, 'a Python with python-etcd')
    void test('with etcd', { skip: withoutV2 }, (t) => failOver(t, 'etcd'))
  },
)
