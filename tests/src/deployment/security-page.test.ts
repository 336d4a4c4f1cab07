import assert from 'node:assert/strict'
import { join } from 'node:path'
import { test } from 'node:test'
import {
  ClusterProcess,
  findProgram,
  cleanEnvironment,
  makeTempDir,
  repositoryRoot,
  reservePorts,
  skipWithout,
} from '@etcd-ts/testkit'
import { QUICK_PASSWORDS } from '../auth/users.ts'
import { Guide, agrees } from './guide-transcripts.ts'
import { Shell } from './guide-world.ts'
import { skipWithoutOpenssl } from './openssl.ts'

const programs = ['bash', 'curl']
const skip =
  skipWithout(
    programs.every((name) => findProgram(name)),
    programs.join(' or '),
  ) ??
  skipWithoutOpenssl ??
  false

void test('every command on the pages about security and TLS prints what they show', { skip }, async (t) => {
  const auditFolder = makeTempDir(t, 'audit')
  const flags = [QUICK_PASSWORDS, `--audit-file=${join(auditFolder, 'audit.json')}`]
  const cluster = await ClusterProcess.create(t, { flags: [QUICK_PASSWORDS] })
  const { server } = cluster.member('m1')
  server.flags = flags
  await cluster.start()
  const steps = ['docs/operations/security.md', 'docs/operations/tls.md'].flatMap((path) =>
    new Guide(join(repositoryRoot, path)).steps.map((step) => ({ path, ...step })),
  )
  const PATH = `${repositoryRoot}/bin:${process.env['PATH']}`
  const first = new Shell(t, {
    ...cleanEnvironment(),
    PATH,
    ENDPOINT: server.endpoint,
    ETCDCTL_ENDPOINTS: server.endpoint,
  })

  await first.run(`cd '${auditFolder}'`)

  // The page about TLS starts its own member, in an empty directory.
  const folder = makeTempDir(t, 'security')
  const [clientPort, peerPort] = await reservePorts(t, 2)
  const peerUrl = `http://127.0.0.1:${peerPort}`
  const env = {
    ...cleanEnvironment(),
    PATH,
    HOME: folder,
    ETCD_LISTEN_PEER_URLS: peerUrl,
    ETCD_INITIAL_ADVERTISE_PEER_URLS: peerUrl,
    ETCD_INITIAL_CLUSTER: `default=${peerUrl}`,
    // The member may still be starting.
    ETCDCTL_DIAL_TIMEOUT: '30s',
    ETCDCTL_COMMAND_TIMEOUT: '30s',
  }
  const [second, member] = [new Shell(t, env), new Shell(t, env)]
  for (const shell of [second, member]) await shell.run(`cd '${folder}'`)

  for (const { path, terminal, command, output, line } of steps) {
    const typed = command.replaceAll('2379', String(clientPort))
    if (terminal === 'member') {
      member.start(typed)
      continue
    }
    const printed = await (terminal === 'first' ? first : second).run(typed)
    const lines = printed === '' ? [] : printed.replace(/\n$/, '').split('\n')
    assert.ok(
      agrees(output, lines, () => false),
      `${path}:${line}: ${command}\n${printed}`,
    )
  }
})
