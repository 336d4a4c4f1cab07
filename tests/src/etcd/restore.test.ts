import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { once } from 'node:events'
import { rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import { promisify } from 'node:util'
import { Barrier, Etcd, everything } from '@etcd-ts/client'
import {
  ClientLink,
  eventually,
  findEtcd,
  makeTempDir,
  ourCtlCommand,
  ourServer,
  ourUtlCommand,
  ServerProcess,
  skipWithout,
} from '@etcd-ts/testkit'

const real = findEtcd('3.7')

for (const [name, program, [utl, ...utlArguments]] of [
  ['etcd-ts', ourServer(), ourUtlCommand()],
  ['etcd 3.7', real?.server, real ? [real.etcdutl] : []],
] as const) {
  const restore = async (server: ServerProcess, file: string, token: string): Promise<void> => {
    await rm(server.dataDir, { recursive: true })
    await promisify(execFile)(utl!, [
      ...utlArguments,
      'snapshot',
      'restore',
      '--bump-revision=0',
      file,
      `--data-dir=${server.dataDir}`,
      `--name=${server.name}`,
      `--initial-cluster=${server.name}=${server.peerUrl}`,
      `--initial-advertise-peer-urls=${server.peerUrl}`,
      `--initial-cluster-token=${token}`,
    ])
    await server.start()
  }

  void test(
    `clients notice that ${name} was restored`,
    { skip: skipWithout(program, name) ?? false },
    async (t) => {
      const server = await ServerProcess.start(t, { program: program! })
      const link = await ClientLink.start(t, server.clientPort)
      const connect = ({ endpoint }: { readonly endpoint: string }): Etcd => {
        const etcd = new Etcd({ endpoints: endpoint, timeoutMs: 60_000 })
        t.after(() => etcd.close())
        return etcd
      }
      const [operator, etcd] = [connect(server), connect(link)]
      const file = join(makeTempDir(t), 'snapshot.db')
      const watch = etcd.watch('/config/a')
      await watch.ready
      const map = await connect(link).at('/config/').live()
      const putAndSee = async (value: string): Promise<void> => {
        await operator.put('/config/a', value)
        assert.equal((await watch.next()).value?.events[0]?.value, value)
        await eventually(`${value} in the map`, 60_000, async () => map.get('a') === value || undefined)
      }

      // The token determines the cluster ID. The second cluster passes the old revision before the clients reach it.
      for (const [token, writes, evidence] of [
        ['etcd-ts-test', 1, /revision went back/],
        ['other', 10, /ID changed/],
      ] as const) {
        const lock = await etcd.lock('/lock', { ttl: 600 })
        await writeFile(file, operator.maintenance.snapshot())
        for (let i = 0; i < 5; i++) await putAndSee(`lost ${i}`)
        assert.equal(lock.signal.aborted, false)
        const lost = once(lock.signal, 'abort')

        await server.kill()
        link.stall()
        await restore(server, file, token)
        let revision = 0
        for (let i = 0; i < writes; i++) ({ revision } = await operator.put('/config/a', 'missed'))
        link.heal()

        assert.deepEqual((await watch.next()).value, { revision, events: [], gap: true })
        await lost
        assert.match(String(lock.signal.reason), evidence)
        await eventually(
          'the reloaded map',
          60_000,
          async () => (map.get('a') === 'missed' && !map.stale) || undefined,
        )
        await putAndSee('new')
      }
    },
  )

  void test(
    `watches and barriers go on after ${name} was restored with authentication`,
    { skip: skipWithout(program, name) ?? false, timeout: 120_000 },
    async (t) => {
      const server = await ServerProcess.start(t, { program: program!, flags: ['--bcrypt-cost=4'] })
      const connect = (): Etcd => {
        const credentials = { username: 'root', password: 'secret' }
        const etcd = new Etcd({ endpoints: server.endpoint, credentials, timeoutMs: 60_000 })
        t.after(() => etcd.close())
        return etcd
      }
      const [ctl, ...words] = ourCtlCommand()
      for (const command of ['user add root:secret', 'user grant-role root root', 'auth enable'])
        await promisify(execFile)(ctl!, [...words, `--endpoints=${server.endpoint}`, ...command.split(' ')])
      const operator = connect()
      const file = join(makeTempDir(t), 'snapshot.db')
      await writeFile(file, operator.maintenance.snapshot())
      // The tokens below get an index that the restored member does not reach.
      await Promise.all(Array.from({ length: 200 }, () => operator.put('a', 'lost')))
      const [idle, watch] = [connect(), connect().watch('a')]
      await watch.ready
      const wait = (): Promise<void> => new Barrier(connect().at('/barrier/'), 2).wait({ ttl: 600 })
      const waiting = wait()
      await idle.at('/barrier/').watch(everything, { from: 1 }).first()

      await server.kill()
      await restore(server, file, 'etcd-ts-test')
      assert.equal((await watch.next()).value?.gap, true)
      await Promise.all([waiting, wait()])
      assert.equal(await idle.exists('a'), false)
    },
  )
}
