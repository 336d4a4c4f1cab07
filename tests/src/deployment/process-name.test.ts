// Start and stop scripts find a member by its name. These tests only list processes, and signal none by name.
import assert from 'node:assert/strict'
import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { after, before, describe, test } from 'node:test'
import type * as Server from '@etcd-ts/server'
import {
  ManualScope,
  ServerProcess,
  findProgram,
  ourServer,
  ourPrograms,
  repositoryRoot,
  skipWithout,
} from '@etcd-ts/testkit'

const program = join(ourPrograms, 'etcd')
const nameOf = (pid: number | string): string => readFileSync(`/proc/${pid}/comm`, 'utf8').trim()

function pidsFrom(command: string, ...args: string[]): string[] {
  return spawnSync(command, args, { encoding: 'utf8' }).stdout.match(/\d+/g) ?? []
}

void describe('the names of processes', { skip: process.platform !== 'linux' }, () => {
  const scope = new ManualScope()
  after(() => scope.end())
  let server: ServerProcess
  before(async () => {
    server = await ServerProcess.start(scope, {
      program: { ...ourServer(), command: [program] },
      flags: ['--tls-processes=1'],
    })
  })

  for (const [command, ...args] of [
    ['pgrep', '-x', 'etcd'],
    ['pgrep', '-f', '/etcd --name=m1 .*--tls-processes=1'],
    ['pidof', 'etcd'],
  ] as const) {
    void test(
      `${command} ${args[0]} finds a member`,
      { skip: skipWithout(findProgram(command), command) },
      () => assert.ok(pidsFrom(command, ...args).includes(String(server.pid))),
    )
  }

  void test('the command line of a member is that of a compiled program', () => {
    const line = readFileSync(`/proc/${server.pid}/cmdline`, 'utf8').replaceAll('\0', ' ').trim()
    assert.equal(line, [program, ...server.arguments()].join(' '))
  })

  void test('--tls-processes is accepted with a warning', () => {
    assert.match(server.log.lines.join('\n'), /flag has no effect in this server.*tls-processes/)
  })

  void test('etcdctl has its own name', async (t) => {
    const args = ['--endpoints', server.endpoint, 'lock', 'name']
    const child = spawn(join(ourPrograms, 'etcdctl'), args, {
      stdio: ['ignore', 'pipe', 'inherit'],
    })
    t.after(() => child.kill('SIGKILL'))
    await once(child.stdout, 'data')
    assert.equal(nameOf(child.pid!), 'etcdctl')
  })

  void test('an embedded member does not rename its host', async () => {
    const identity = (): string[] => [nameOf('self'), process.title]
    const original = identity()
    const { startMember } = createRequire(import.meta.url)(
      join(repositoryRoot, 'bin', 'embedded.js'),
    ) as typeof Server
    const member = await startMember()
    await member.close()
    assert.deepEqual(identity(), original)
  })
})
