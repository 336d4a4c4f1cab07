// A member on a host that forbids something: it either does without, or names what it needs.
import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { constants } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import {
  type Scope,
  ServerProcess,
  ourServer,
  ourPrograms,
  repositoryRoot,
  standalonePrograms,
} from '@etcd-ts/testkit'
import { KILL, type Rule, failWith, filtered, skipWithoutSeccomp as skip } from './seccomp.ts'

const { ENODEV, EPERM } = constants.errno
const [PROT_WRITE, PROT_EXEC, MAP_SHARED] = [2, 4, 1]
/** With the lines that the shell runs. */
const ETCD = join(ourPrograms, 'etcd')
const skipIfStandalone =
  standalonePrograms !== undefined && 'a standalone executable ends before it can say so'

/** Returns the output of a member that does not start. */
async function failedStart(scope: Scope, command: string[], env = {}): Promise<string> {
  const server = await ServerProcess.create(scope, { program: { ...ourServer(), command }, env })
  server.spawn()
  assert.equal((await server.exit()).code, 1, server.log.tail())
  return server.log.lines.join('\n')
}

void test('a member starts under a filter that kills for changing a priority', { skip }, async (t) => {
  const command = filtered([ETCD], [{ call: 'setpriority', action: KILL }])
  await ServerProcess.start(t, { program: { ...ourServer(), command } })
})

void test(
  "a member under systemd's MemoryDenyWriteExecute names executable memory",
  { skip: skip || skipIfStandalone },
  async (t) => {
    const deny = (call: string, flags: number): Rule => ({
      call,
      action: failWith(EPERM),
      when: [2, flags, flags],
    })
    const rules = [
      deny('mmap', PROT_WRITE | PROT_EXEC),
      deny('mprotect', PROT_EXEC),
      deny('pkey_mprotect', PROT_EXEC),
    ]
    const output = await failedStart(t, filtered([ETCD], rules), { INVOCATION_ID: 'unit' })
    assert.match(output, /^etcd-ts needs executable memory: remove MemoryDenyWriteExecute[^\n]*$/)
  },
)

void test('a member on a file system without shared mappings names them', { skip }, async (t) => {
  const rule: Rule = { call: 'mmap', action: failWith(ENODEV), when: [3, MAP_SHARED, MAP_SHARED] }
  const output = await failedStart(t, filtered([ETCD], [rule]))
  assert.match(output, /cannot open .*db.*must support shared writable mappings/)
})

const REMOUNT = 'mount --bind "$0" "$0" && mount -o remount,bind,noexec "$0" && exec "$@"'
const withoutExecution = ['--mount', 'sh', '-c', REMOUNT, repositoryRoot]
const canMount = spawnSync('unshare', [...withoutExecution, 'true']).status === 0

void test(
  'a member that is installed on a noexec file system names that',
  { skip: (!canMount && 'needs the privilege to mount') || skipIfStandalone },
  async (t) => {
    const output = await failedStart(t, ['unshare', ...withoutExecution, ...ourServer().command])
    assert.match(output, /cannot load the package.*\n.*not one that is mounted noexec/)
  },
)
