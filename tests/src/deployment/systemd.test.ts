// The unit in examples/. systemd does not run here, so the test applies the unit's filters itself.
import assert from 'node:assert/strict'
import { execFileSync, spawn, spawnSync } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import {
  OutputLog,
  type Scope,
  ServerProcess,
  freeAfter,
  makeTempDir,
  ourServer,
  ourPrograms,
  repositoryRoot,
} from '@etcd-ts/testkit'
import { readColdValues, skipWithoutEviction } from '../common/cold-read.ts'
import { exercise, tls } from './exercise.ts'
import { ALLOW, KILL, type Rule, filtered, skipWithoutSeccomp as skip } from './seccomp.ts'

const ETCD = join(ourPrograms, 'etcd')
const unit = readFileSync(join(repositoryRoot, 'examples', 'etcd.service'), 'utf8')
const FAMILIES: Readonly<Record<string, number>> = { AF_UNIX: 1, AF_INET: 2, AF_INET6: 10, AF_NETLINK: 16 }

/** The values of a setting, which may be repeated. */
function valuesOf(setting: string): string[] {
  return [...unit.matchAll(new RegExp(`^${setting}=(.*)`, 'gm'))].map(([, value]) => value!)
}

/** Expands a name in `SystemCallFilter` to system calls, by the groups of the installed systemd. */
function callsOf(name: string, groups: readonly string[]): string[] {
  if (!name.startsWith('@')) return [name]
  const group = groups.find((text) => text.startsWith(`${name}\n`))!
  return group.match(/(?<=^ +)[@\w-]+$/gm)!.flatMap((member) => callsOf(member, groups))
}

/** What `SystemCallFilter` and `RestrictAddressFamilies` allow. */
function unitRules(): Rule[] {
  const groups = execFileSync('systemd-analyze', ['syscall-filter'], {
    encoding: 'utf8',
    stdio: 'pipe',
  }).split('\n\n')
  const allowed = new Set<string>()
  for (const value of valuesOf('SystemCallFilter'))
    for (const call of value.match(/[@\w-]+/g)!.flatMap((name) => callsOf(name, groups)))
      if (value.startsWith('~')) allowed.delete(call)
      else allowed.add(call)
  allowed.delete('socket')
  const families = valuesOf('RestrictAddressFamilies').flatMap((value) => value.split(' '))
  return [
    ...[...allowed].map((call) => ({ call, action: ALLOW })),
    ...families.map((name): Rule => ({ call: 'socket', action: ALLOW, when: [0, 0xffff, FAMILIES[name]!] })),
  ]
}

/** Node cannot open Unix datagram sockets. */
const LISTENER = `
import socket, struct, sys
with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as heard:
    heard.setsockopt(socket.SOL_SOCKET, socket.SO_PASSCRED, 1)
    heard.bind(sys.argv[1].replace('@', chr(0)))
    print('listening', flush=True)
    while True:
        text, [(_, _, sender)], _, _ = heard.recvmsg(100, 100)
        print(text.decode(), 'from', struct.unpack('3i', sender)[0], flush=True)
`

/** Receives notifications at `path`, as systemd does for a unit with Type=notify. */
async function listenAt(scope: Scope, path: string): Promise<OutputLog> {
  const listener = spawn('python3', ['-c', LISTENER, path])
  freeAfter(scope, () => void listener.kill())
  const heard = new OutputLog()
  heard.follow(listener.stdout)
  await heard.waitFor(/^listening$/)
  return heard
}

void test('systemd accepts the unit', { skip }, (t) => {
  const path = join(makeTempDir(t), 'etcd-ts-test.service')
  writeFileSync(path, unit.replace('/opt/etcd/bin/etcd', ETCD))
  const { status, stderr } = spawnSync('systemd-analyze', ['verify', path], { encoding: 'utf8' })
  assert.doesNotMatch(stderr, /etcd-ts-test/)
  assert.equal(status, 0, stderr)
})

void test(
  "under the unit's filters, a member reports that it is ready, works and stops",
  { skip },
  async (t) => {
    const socket = join(makeTempDir(t), 'notify')
    const notifications = await listenAt(t, socket)
    const server = await ServerProcess.start(t, {
      // The unit makes a forbidden call fail with EPERM, which could go unnoticed.
      program: { ...ourServer(), command: filtered([ETCD], unitRules(), KILL) },
      env: { NOTIFY_SOCKET: socket, INVOCATION_ID: 'unit' },
      tls,
    })
    await notifications.waitFor(new RegExp(`^READY=1 from ${server.pid}$`), { timeoutMs: 120_000 })
    await exercise(t, server)
    assert.equal((await server.stop()).signal, 'SIGTERM')
    assert.doesNotMatch(server.log.lines.join('\n'), /failed to notify/)
  },
)

void test("the unit's filters allow cold reads", { skip: skip || skipWithoutEviction }, async (t) => {
  const program = { ...ourServer(), command: filtered([ETCD], unitRules(), KILL) }
  const server = await ServerProcess.start(t, { program })
  await readColdValues(t, server)
  assert.equal((await server.stop()).signal, 'SIGTERM')
})

void test('a member notifies a socket in the abstract namespace', { skip }, async (t) => {
  const socket = `@etcd-ts-test-${process.pid}`
  const notifications = await listenAt(t, socket)
  const server = await ServerProcess.start(t, { env: { NOTIFY_SOCKET: socket } })
  await notifications.waitFor(new RegExp(`^READY=1 from ${server.pid}$`))
})

void test('a member that cannot notify systemd says why', { skip }, async (t) => {
  const server = await ServerProcess.start(t, { env: { NOTIFY_SOCKET: join(makeTempDir(t), 'none') } })
  await server.log.waitFor(/failed to notify systemd.*connect .*none: ENOENT/)
})
