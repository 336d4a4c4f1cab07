// The commands for deployment hooks, with TLS and authentication.
import assert from 'node:assert/strict'
import { describe, test } from 'node:test'
import { etcdserverpb } from '@etcd-ts/api'
import { type ServerProcess, eventually, findEtcd, ourServer, skipWithout, tier } from '@etcd-ts/testkit'
import { SOON_MS } from '../common/cluster-faults.ts'
import { AS_ROOT, asRoot, assemble, createServers, etcdctl, list } from './auto-members.ts'

const { ClusterService, MaintenanceService } = etcdserverpb
const NOTHING = 'No member has to leave\n'

const leave = (server: ServerProcess, ...words: readonly string[]): Promise<string> =>
  etcdctl(server, ...AS_ROOT, 'member', 'leave', ...words)

void describe('member leave', { concurrency: true }, () => {
  void test('needs no cluster to reject empty names, or if all names are excepted', async (t) => {
    const down = (await createServers(t, 1))[0]!
    for (const words of [[], ['', '--except=m1'], ['m1', '--except=']])
      await assert.rejects(leave(down, ...words), /member name not provided/)
    assert.equal(await leave(down, 'm1, m2', '--except=m1,m2,m3'), NOTHING)
  })

  for (const [name, program] of [
    ['etcd-ts', ourServer()],
    ['etcd 3.7', findEtcd('3.7')?.server],
  ] as const) {
    void test(
      `removes a dead member, a learner and the leader of ${name}`,
      { skip: skipWithout(program, name), ...tier('long', name !== 'etcd-ts') },
      async (t) => {
        const servers = await createServers(t, 3)
        for (const server of servers) server.program = program!
        list(servers, 'new')
        const ids = await assemble(servers)
        await etcdctl(servers[0]!, 'user', 'add', 'root:an earlier password')
        for (let i = 0; i < 2; i++) await etcdctl(servers[0]!, ...AS_ROOT, 'auth', 'enable', '--set-up-root')
        const { peerUrl } = (await createServers(t, 1))[0]!
        const status = await asRoot(servers[0]!, async (client) => {
          await eventually('a learner', SOON_MS, () =>
            client.call(ClusterService.MemberAdd, { peerURLs: [peerUrl], isLearner: true }),
          )
          return client.call(MaintenanceService.Status, {})
        })
        const leader = servers[ids.indexOf(status.leader)]!
        const [dead, last] = servers.filter((server) => server !== leader) as [ServerProcess, ServerProcess]
        await assert.rejects(etcdctl(leader, 'member', 'leave', last.name), /permission denied|user name/)
        await assert.rejects(leave(leader, '--except=other'), /no voting member would stay/)
        await assert.rejects(leave(leader, '--except=m1,m2,m33'), /named in --except: m33/)
        await dead.kill()
        await assert.rejects(leave(leader, last.name), new RegExp(`no quorum; unhealthy: ${dead.name}`))

        leader.expectExit()
        assert.match(
          await leave(leader, `--except=${last.name}`),
          new RegExp(`^Leadership transferred to ${last.name}\n(Member .*\n){2}Member ${leader.name} .*\n$`),
        )
        await leader.exit()
        assert.equal(await leave(last, `--except=${last.name}`), NOTHING)
        assert.equal(await leave(last, leader.name), NOTHING)
      },
    )
  }
})
