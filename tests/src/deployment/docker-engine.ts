/** A Docker engine with its own namespaces, socket and data root. It has no route to any other host. */
import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { createHash } from 'node:crypto'
import { cpSync, existsSync, mkdirSync, readFileSync, readdirSync, renameSync, writeFileSync } from 'node:fs'
import { homedir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { type Scope, findProgram, makeTempDir, repositoryRoot } from '@etcd-ts/testkit'
import { PrivateHost, missingForPrivateHost } from './private-host.ts'
import type { Finished } from './three-hosts.ts'

const run = promisify(execFile)
const CACHE = join(homedir(), '.cache', 'etcd-ts')
const BUILD_MS = 900_000

/** The prerequisite of `DockerEngine` that this machine lacks, or undefined. */
export function missingForDocker(): string | undefined {
  const programs = ['dockerd', 'docker', 'docker-compose', 'debootstrap', 'iptables']
  return programs.find((name) => findProgram(name) === undefined) ?? missingForPrivateHost()
}

export class DockerEngine {
  readonly #host: PrivateHost
  readonly #variables: readonly string[]

  private constructor(host: PrivateHost, variables: readonly string[]) {
    this.#host = host
    this.#variables = variables
  }

  /** Starts an engine that has a stand-in for the Dockerfile's base image. Its containers end with `scope`. */
  static async start(scope: Scope): Promise<DockerEngine> {
    const own = makeTempDir(scope, 'docker')
    const host = await PrivateHost.make(scope, {
      hosts: '127.0.0.1 localhost\n',
      ipv6: true,
      programs: join(repositoryRoot, 'bin'),
      directory: repositoryRoot,
    })
    const socket = `unix://${own}/socket`
    const engine = new DockerEngine(host, [
      `DOCKER_HOST=${socket}`,
      `DOCKER_CONFIG=${own}/config`,
      'DOCKER_BUILDKIT=0',
      'COMPOSE_PROJECT_NAME=test',
    ])
    writeFileSync(join(own, 'resolv.conf'), 'nameserver 127.0.0.1\n')
    await engine.output(
      `mount --bind ${own}/resolv.conf /etc/resolv.conf && mount -t tmpfs run /run && mount -t tmpfs etc /etc/docker`,
    )
    const daemon = host.start(
      ...'unshare --pid --fork --kill-child --mount-proc dockerd --dns=127.0.0.1 --cgroup-parent=etcd-ts-test'.split(
        ' ',
      ),
      `--host=${socket}`,
      `--data-root=${own}/data`,
    )
    await daemon.log.waitFor(/API listen on/, { timeoutMs: 60_000 })

    const base = /^FROM (\S+)/m.exec(readFileSync(join(repositoryRoot, 'Dockerfile'), 'utf8'))![1]!
    // npm's cache is keyed by URL.
    const registry = (await run('npm', ['config', 'get', 'registry'])).stdout.trim()
    await engine.output(
      `docker import ${await systemArchive()} system && docker create --name base system true`,
    )
    await engine.output(`docker cp - base:/root < ${await npmArchive(scope, registry)}`)
    await engine.output(
      `docker commit -c 'ENV npm_config_offline=true npm_config_registry=${registry}' base ${base}`,
    )
    return engine
  }

  /** Runs a shell command in the repository, on the engine's host. */
  run(command: string): Promise<Finished> {
    return this.#host.run(...this.#words(command))
  }

  /** Like `run`, but the command must succeed. */
  async output(command: string): Promise<string> {
    const { code, stdout, stderr } = await this.run(command)
    assert.equal(code, 0, `${command}: ${stdout}${stderr}`)
    return stdout.trim()
  }

  /** Starts a command that takes long or does not exit, and waits until it prints `line`. */
  async until(command: string, line: RegExp): Promise<void> {
    await this.#host.start(...this.#words(`exec ${command}`)).log.waitFor(line, { timeoutMs: BUILD_MS })
  }

  /** Debian has Compose as a program, not as a plugin. */
  #words(command: string): string[] {
    return [...this.#variables, 'sh', '-c', command.replace('docker compose', 'docker-compose')]
  }
}

async function systemArchive(): Promise<string> {
  mkdirSync(CACHE, { recursive: true })
  const script = join(repositoryRoot, 'tests', 'docker', 'make-base.sh')
  const digest = createHash('sha256').update(readFileSync(script)).digest('hex').slice(0, 8)
  const path = join(CACHE, `base-${process.version}-${digest}.tar`)
  if (!existsSync(path)) await run('sh', [script, path])
  return path
}

/** An archive of `.npm` with every package of the lock file. */
async function npmArchive(scope: Scope, registry: string): Promise<string> {
  const lock = readFileSync(join(repositoryRoot, 'package-lock.json'))
  const path = join(
    CACHE,
    `npm-${createHash('sha256').update(registry).update(lock).digest('hex').slice(0, 16)}.tar`,
  )
  if (existsSync(path)) return path
  const cwd = makeTempDir(scope, 'npm')
  const packages = readdirSync(join(repositoryRoot, 'packages')).map((name) => join('packages', name))
  for (const directory of ['.', 'scripts', 'tests', ...packages])
    cpSync(join(repositoryRoot, directory, 'package.json'), join(cwd, directory, 'package.json'))
  writeFileSync(join(cwd, 'package-lock.json'), lock)
  await run('npm', ['ci', '--ignore-scripts', '--no-audit', `--prefix=${cwd}`, `--cache=${cwd}/.npm`], {
    cwd,
  })
  await run('tar', ['-cf', `${path}.tmp`, '.npm/_cacache'], { cwd })
  renameSync(`${path}.tmp`, path)
  return path
}
