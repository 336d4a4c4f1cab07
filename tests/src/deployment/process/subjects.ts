/** Every program that runs for long enough to be observed, ours and etcd's. */
import { once } from 'node:events'
import { connect } from 'node:net'
import { constants } from 'node:os'
import { join } from 'node:path'
import {
  ClientLink,
  type Scope,
  ServerProcess,
  eventually,
  findEtcd,
  makeTempDir,
  ourPrograms,
  repositoryRoot,
  reservePort,
  skipWithout,
} from '@etcd-ts/testkit'
import { runWell } from '../../ctl/run-tool.ts'
import { Neighbour, type Surroundings, WAIT, skipWithoutNeighbour } from './neighbour.ts'

export interface Product {
  readonly title: 'etcd-ts' | 'etcd 3.7'
  readonly skip: string | false
  readonly etcd: string
  readonly etcdctl: string
  readonly etcdutl: string
}

const real = findEtcd('3.7')
export const ours: Product = {
  title: 'etcd-ts',
  skip: skipWithoutNeighbour,
  etcd: join(ourPrograms, 'etcd'),
  etcdctl: join(ourPrograms, 'etcdctl'),
  etcdutl: join(ourPrograms, 'etcdutl'),
}
export const theirs: Product = {
  title: 'etcd 3.7',
  skip: skipWithoutNeighbour || (skipWithout(real, 'etcd 3.7') ?? false),
  etcd: real?.server.command[0] ?? '',
  etcdctl: real?.etcdctl ?? '',
  etcdutl: real?.etcdutl ?? '',
}
export const testCluster = join(repositoryRoot, 'bin', 'etcd-test-cluster')

export interface Stage {
  readonly product: Product
  /** A member of that product, with the key `key`. */
  readonly server: ServerProcess
}

export async function startStage(scope: Scope, product: Product): Promise<Stage> {
  const server = await ServerProcess.start(scope, product === theirs ? { program: real!.server } : {})
  const stage = { product, server }
  await put(stage, 'first')
  return stage
}

export function put({ product, server }: Stage, value: string): Promise<string> {
  return runWell([product.etcdctl], `--endpoints=${server.endpoint}`, 'put', 'key', value)
}

/** Starts a program, and resolves when it is at work and has closed a connection, if it has any. */
type Start = (scope: Scope, stage: Stage, surroundings: Surroundings) => Promise<Neighbour>

export async function memberFlags(scope: Scope, port: number): Promise<string[]> {
  return [
    `--data-dir=${makeTempDir(scope)}/data`,
    `--listen-client-urls=http://127.0.0.1:${port}`,
    `--advertise-client-urls=http://127.0.0.1:${port}`,
    `--listen-peer-urls=http://127.0.0.1:${await reservePort(scope)}`,
  ]
}

/** Sends one HTTP request, and waits until the server has closed the connection. */
export async function visit(port: number): Promise<void> {
  await eventually('a response', WAIT.timeoutMs, async () => {
    const socket = connect(port, '127.0.0.1').resume()
    socket.write('GET /version HTTP/1.0\r\n\r\n')
    await once(socket, 'close').catch(() => undefined) // it does not listen yet
    return socket.bytesRead > 0 || undefined
  })
}

const proxy =
  (name: string): Start =>
  async (scope, { product, server }, surroundings) => {
    const port = await reservePort(scope)
    const flags = [`--endpoints=${server.endpoint}`, `--listen-addr=127.0.0.1:${port}`]
    if (name === 'grpc-proxy') flags.push(`--data-dir=${makeTempDir(scope)}`)
    const program = new Neighbour(scope, [product.etcd, name, 'start', ...flags], surroundings)
    await visit(port)
    return program
  }

let runs = 0

/** @param words gets a name that no other run uses, and that the command prints */
const command =
  (words: (name: string) => string[], input?: string): Start =>
  async (scope, stage, surroundings) => {
    const name = `run-${++runs}-name`
    const link = await ClientLink.start(scope, stage.server.clientPort)
    const line = [stage.product.etcdctl, `--endpoints=${link.endpoint}`, ...words(name)]
    const program = new Neighbour(scope, line, surroundings)
    await program.pid()
    if (input !== undefined) await program.ask(`type ${input}`)
    const isWatch = line.includes('watch')
    await program.output.waitFor(new RegExp(isWatch ? 'first' : name), WAIT)
    const { connections } = link
    link.cut()
    // Until then, a signal could make it release its lock on the old connection, and fail.
    await eventually('a new connection', WAIT.timeoutMs, async () => link.connections > connections)
    // A request on the new connection shows that the old one has been closed.
    if (isWatch) await Promise.all([put(stage, name), program.output.waitFor(new RegExp(name), WAIT)])
    return program
  }

export const subjects = {
  async member(scope, { product }, surroundings) {
    const port = await reservePort(scope)
    const program = new Neighbour(scope, [product.etcd, ...(await memberFlags(scope, port))], surroundings)
    await program.output.waitFor(product === ours ? /ready to serve client/ : /notified init daemon/, WAIT)
    await visit(port)
    return program
  },
  gateway: proxy('gateway'),
  'grpc-proxy': proxy('grpc-proxy'),
  'etcdctl watch': command(() => ['watch', 'key', '--rev=1']),
  'etcdctl watch -i': command(() => ['watch', '-i'], 'watch key --rev=1'),
  'etcdctl lock': command((name) => ['lock', name]),
  'etcdctl elect': command((name) => ['elect', name, 'proposal']),
  /** Waits silently for the running member's database. */
  async etcdutl(scope, { product, server }, surroundings) {
    const line = [product.etcdutl, 'defrag', `--data-dir=${server.dataDir}`, '--timeout=1h']
    const program = new Neighbour(scope, line, surroundings)
    await eventually('its signal handlers', WAIT.timeoutMs, async () => {
      const caught = await program.signalMask('SigCgt')
      return (caught >> BigInt(constants.signals.SIGPWR - 1)) % 2n === 1n || undefined
    })
    return program
  },
  async 'etcd-test-cluster'(scope, _stage, surroundings) {
    const env = { ...surroundings.env, TMPDIR: makeTempDir(scope) }
    const program = new Neighbour(scope, [testCluster, '--members=1'], { ...surroundings, env })
    await visit(Number(/:(\d+)"/.exec(await program.output.waitFor(/endpoints/, WAIT))![1]))
    return program
  },
} satisfies Record<string, Start>

export type Subject = keyof typeof subjects

export function subjectsOf(product: Product): Subject[] {
  return (Object.keys(subjects) as Subject[]).filter(
    (name) => product === ours || name !== 'etcd-test-cluster',
  )
}
