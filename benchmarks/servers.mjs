// The servers under test: real processes, each with its own data directory.
import { execFileSync, spawn } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { get as getPlain } from 'node:http'
import { get as getSecure } from 'node:https'
import { connect, createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { json, text } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'
import { connect as connectTls } from 'node:tls'
import { fileURLToPath } from 'node:url'
import { etcdserverpb } from '@etcd-ts/api'
import { GrpcClient } from '@etcd-ts/grpc'
import { cpuSecondsOf } from './cpu-time.mjs'

const PAGE_BYTES = 4096
/** A cluster counts as idle below this fraction of one core. */
const CALM_LOAD = 0.2
const CALM_LOOK_MS = 500
const CALM_LOOKS_MAX = 60
/** The self-signed certificate and the key of servers with TLS. */
const testdata = (name) => fileURLToPath(new URL(`../packages/server/testdata/${name}`, import.meta.url))
export const tlsFiles = { cert: testdata('localhost.crt'), key: testdata('localhost.key') }

function tlsFlags(tls) {
  const identity = [`cert-file=${tlsFiles.cert}`, `key-file=${tlsFiles.key}`]
  if (tls === undefined) return []
  if (tls === 'server') return identity.map((flag) => `--${flag}`)
  const mutual = [...identity, `trusted-ca-file=${tlsFiles.cert}`, 'client-cert-auth']
  return mutual.flatMap((flag) => [`--${flag}`, `--peer-${flag}`])
}

export function isInstalled(command) {
  try {
    execFileSync(command, ['--version'], { stdio: 'ignore' })
    return true
  } catch {
    return false
  }
}

/** A process's resident memory without mapped files, such as the database and the executable. */
function anonymousBytesOf(pid) {
  return Number(/RssAnon:\s*(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))[1]) * 1024
}

/** The kernel may offer a port again until its server has bound it. */
const chosenPorts = new Set()

export async function freePort() {
  const server = createServer()
  await new Promise((resolve) => server.listen(0, '127.0.0.1', resolve))
  const { port } = server.address()
  await new Promise((resolve) => server.close(resolve))
  if (chosenPorts.has(port)) return freePort()
  chosenPorts.add(port)
  return port
}

/** A server process with its own data directory. */
export class Server {
  #folder
  /** The shortest pause between health checks during a start. */
  healthPauseMs = 5

  /** @param tls `server` for TLS to clients; `mutual` to require certificates of clients and peers too */
  constructor(name, command, tls) {
    this.name = name
    this.command = command
    this.tls = tls
    this.ca = tls && readFileSync(tlsFiles.cert)
    this.credentials = {
      ca: this.ca,
      ...(tls === 'mutual' && { cert: this.ca, key: readFileSync(tlsFiles.key) }),
    }
  }

  /** Created on demand, because not every server is started. */
  get folder() {
    return (this.#folder ??= mkdtempSync(join(tmpdir(), `bench-${this.name}-`)))
  }

  /** The members whose processes do the work. */
  get members() {
    return [this]
  }

  async choosePorts() {
    this.port ??= await freePort()
    this.peerPort ??= await freePort()
  }

  get clientUrl() {
    return `${this.ca === undefined ? 'http' : 'https'}://127.0.0.1:${this.port}`
  }

  get peerUrl() {
    return `${this.tls === 'mutual' ? 'https' : 'http'}://127.0.0.1:${this.peerPort}`
  }

  /** Where its peers connect: at `proxyPort`, if that is set. */
  get advertisedPeerUrl() {
    return this.proxyPort === undefined ? this.peerUrl : `http://127.0.0.1:${this.proxyPort}`
  }

  get dataDirectory() {
    return join(this.folder, 'data')
  }

  /** @returns the seconds until it was healthy */
  async start(name = 'bench', initialCluster) {
    await this.choosePorts()
    const client = this.clientUrl
    const peer = this.advertisedPeerUrl
    const [program, ...before] = this.command
    const began = performance.now()
    this.child = spawn(
      program,
      [
        ...before,
        `--name=${name}`,
        `--data-dir=${this.dataDirectory}`,
        `--listen-client-urls=${client}`,
        `--advertise-client-urls=${client}`,
        `--listen-peer-urls=${this.peerUrl}`,
        `--initial-advertise-peer-urls=${peer}`,
        `--initial-cluster=${initialCluster ?? `${name}=${peer}`}`,
        ...tlsFlags(this.tls),
        '--log-outputs=stderr',
        '--log-level=error',
      ],
      { stdio: ['ignore', 'ignore', 'pipe'] },
    )
    let log = ''
    this.child.stderr.on('data', (chunk) => (log += chunk))
    this.child.on('exit', (code, signal) => {
      if (!this.stopping) throw new Error(`${this.name} exited with ${code ?? signal}:\n${log}`)
    })
    // Frequent checks would slow a long start down, so they keep to a precision of 1%.
    while (!(await this.isHealthy()))
      await sleep(Math.max(this.healthPauseMs, (performance.now() - began) / 100))
    return (performance.now() - began) / 1000
  }

  #get(path) {
    const get = this.ca === undefined ? getPlain : getSecure
    return new Promise((resolve, reject) => {
      get(`${this.clientUrl}${path}`, { agent: false, ...this.credentials }, resolve).on('error', reject)
    })
  }

  async isHealthy() {
    try {
      return (await json(await this.#get('/health'))).health === 'true'
    } catch {
      return false
    }
  }

  async stop() {
    this.stopping = true
    const ended = new Promise((resolve) => this.child.once('exit', resolve))
    this.child.kill('SIGTERM')
    await ended
    this.stopping = false
  }

  kill() {
    this.stopping = true
    this.child?.kill('SIGKILL')
  }

  /** Seconds of CPU time used so far. */
  cpuSeconds() {
    return cpuSecondsOf(this.child.pid)
  }

  residentBytes() {
    return Number(readFileSync(`/proc/${this.child.pid}/statm`, 'utf8').split(' ')[1]) * PAGE_BYTES
  }

  anonymousBytes() {
    return anonymousBytesOf(this.child.pid)
  }

  /** The value of a metric without labels; undefined if the server does not have it. */
  async metric(name) {
    // Not with `fetch`: Node would compile its parser in the middle of the next measurement.
    const found = new RegExp(`^${name} (\\S+)$`, 'm').exec(await text(await this.#get('/metrics')))
    return found === null ? undefined : Number(found[1])
  }

  /** Returns the longest event-loop pause since the previous call; undefined for etcd. */
  async longestPauseMs() {
    const seconds = await this.metric('nodejs_eventloop_lag_max_seconds')
    return seconds === undefined ? undefined : seconds * 1000
  }

  async memberId() {
    return (await statusOf(this)).header.memberId
  }

  client() {
    const address = { port: this.port, host: '127.0.0.1' }
    return new GrpcClient({
      connect: () =>
        this.ca === undefined
          ? connect(address)
          : connectTls({ ...address, ...this.credentials, ALPNProtocols: ['h2'] }),
      authority: `127.0.0.1:${this.port}`,
      maxRecvMessageBytes: 2 ** 31 - 1,
    })
  }

  remove() {
    if (this.#folder !== undefined) rmSync(this.#folder, { recursive: true, force: true })
  }
}

/** Members of one kind on this machine; calls go to the leader. */
export class ClusterServer {
  isKilled = false

  /** @param {{ members?: number, tls?: string }} [options] */
  constructor(name, command, options = {}) {
    const { members = 3, tls } = options
    this.name = name
    this.tls = tls
    this.members = Array.from({ length: members }, () => new Server(name, command, tls))
    this.leader = this.members[0]
  }

  get port() {
    return this.leader.port
  }

  get clientUrl() {
    return this.leader.clientUrl
  }

  async start() {
    for (const member of this.members) await member.choosePorts()
    const began = performance.now()
    await Promise.all(this.members.map((member) => this.startMember(member)))
    await this.findLeader()
    return (performance.now() - began) / 1000
  }

  startMember(member) {
    const cluster = this.members.map(({ advertisedPeerUrl }, i) => `m${i + 1}=${advertisedPeerUrl}`).join()
    return member.start(`m${this.members.indexOf(member) + 1}`, cluster)
  }

  async findLeader() {
    for (;;) {
      for (const member of this.members) {
        const status = await statusOf(member).catch(() => undefined)
        if (status !== undefined && status.leader !== 0n && status.header.memberId === status.leader) {
          this.leader = member
          return
        }
      }
    }
  }

  /** Resolves when a member has applied what the leader has applied now. */
  async caughtUp(member) {
    const { raftAppliedIndex } = await statusOf(this.leader)
    for (;;) {
      if ((await statusOf(member)).raftAppliedIndex >= raftAppliedIndex) return
      await sleep(20)
    }
  }

  /**
   * Waits up to 30 s for the members to become idle, so that leftover work does not distort the next measurement.
   *
   * @param load the fraction of one core that still counts as idle
   */
  async calm(load = CALM_LOAD) {
    for (let looks = 0; looks < CALM_LOOKS_MAX; looks++) {
      const before = this.isKilled ? 0 : this.cpuSeconds()
      await sleep(CALM_LOOK_MS)
      const isCalm = this.isKilled
        ? this.members.every(({ child }) => child.signalCode !== null)
        : (this.cpuSeconds() - before) * 1000 < load * CALM_LOOK_MS
      if (isCalm) return
    }
  }

  /** Grows by one with each election. */
  async term() {
    return (await statusOf(this.leader)).raftTerm
  }

  /** Kills the leader. @returns milliseconds until another member has acknowledged a Put */
  async loseLeader(put) {
    const lost = this.leader
    const others = this.members.filter((member) => member !== lost)
    const clients = others.map((member) => member.client())
    await Promise.all(clients.map((client) => client.unary('/etcdserverpb.KV/Put', put)))
    lost.stopping = true
    const ended = new Promise((resolve) => lost.child.once('exit', resolve))
    const began = performance.now()
    lost.child.kill('SIGKILL')
    // A request sent too early may be lost with the leader, so send one every 10 ms and take the first response.
    await new Promise((resolve) => {
      const timer = setInterval(() => {
        for (const client of clients) {
          client.unary('/etcdserverpb.KV/Put', put).then(
            () => {
              clearInterval(timer)
              resolve()
            },
            () => undefined,
          )
        }
      }, 10)
    })
    const took = performance.now() - began
    for (const client of clients) client.close()
    await ended
    lost.stopping = false
    await this.startMember(lost)
    await this.findLeader()
    return took
  }

  /** Of the members that run. */
  cpuSeconds() {
    const running = this.members.filter(({ child }) => child.exitCode === null && child.signalCode === null)
    return running.reduce((sum, member) => sum + member.cpuSeconds(), 0)
  }

  residentBytes() {
    return this.members.reduce((sum, member) => sum + member.residentBytes(), 0)
  }

  anonymousBytes() {
    return this.members.reduce((sum, member) => sum + member.anonymousBytes(), 0)
  }

  client() {
    return this.leader.client()
  }

  async stop() {
    await Promise.all(this.members.map((member) => member.stop()))
  }

  /** etcd's leader would wait for seconds to hand over to a follower that is stopping too. */
  async stopLeaderLast() {
    await Promise.all(this.members.filter((member) => member !== this.leader).map((member) => member.stop()))
    await this.leader.stop()
  }

  kill() {
    this.isKilled = true
    for (const member of this.members) member.kill()
  }

  remove() {
    for (const member of this.members) member.remove()
  }
}

/** Makes one call on a connection of its own. @param method such as `etcdserverpb.KVService.Put` */
export async function call(server, { path, request, response }, message = {}) {
  const client = server.client()
  try {
    return response.decode(await client.unary(path, request.encode(message)))
  } finally {
    client.close()
  }
}

export const statusOf = (server) => call(server, etcdserverpb.MaintenanceService.Status)
