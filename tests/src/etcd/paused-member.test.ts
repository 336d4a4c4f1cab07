import assert from 'node:assert/strict'
import { describe, test } from 'node:test'
import { Etcd, EtcdError, everything } from '@etcd-ts/client'
import { ClusterProcess, eventually, ourServer, tier } from '@etcd-ts/testkit'
import { oracle, skipWithoutOracle } from '../common/oracle.ts'

/** Longer than any test, so that neither a timeout nor a ping can be what frees a call. */
const NEVER_MS = 3_600_000

void describe('a paused member', { concurrency: true }, () => {
  for (const { name, program, skip } of [
    { name: 'etcd 3.7', program: oracle, skip: skipWithoutOracle },
    { name: 'etcd-ts', program: ourServer(), skip: false },
  ]) {
    const options = { skip, ...tier('long', program === oracle) }
    void test(`calls leave a paused leader of ${name}, and report a lost quorum`, options, async (t) => {
      const flags = ['--heartbeat-interval=50', '--election-timeout=500']
      const cluster = await ClusterProcess.start(t, { program, flags })
      const connect = (): Etcd => {
        const keepalive = { intervalMs: NEVER_MS, timeoutMs: NEVER_MS }
        const etcd = new Etcd({ endpoints: cluster.endpoints, timeoutMs: NEVER_MS, keepalive })
        t.after(() => etcd.close())
        return etcd
      }
      const etcd = connect()
      // The streams of these clients are spread over the members.
      const readers = cluster.members.map(connect)
      const maps = []
      for (const [index, reader] of readers.entries()) {
        for (let i = 0; i < 6 + index; i++) await reader.get('a')
        maps.push(await reader.live(everything))
      }
      for (let i = 0; i < 6; i++) await etcd.get('a')

      const leader = await cluster.leader()
      const [first, second] = cluster.members.filter((member) => member !== leader)
      leader.pause()
      await Promise.all([etcd, connect()].flatMap((client) => cluster.members.map(() => client.get('a'))))
      // The outcome of a write is unknown if a busy machine causes another election.
      const write = (): Promise<unknown> => etcd.put('a', '1').catch(write)
      for (const _ of cluster.members) await write()
      for (const map of maps)
        await eventually('the live map', 120_000, () => Promise.resolve(map.has('a') || undefined))

      await first!.kill()
      const expected = new Map([
        [leader.endpoint, 'silent'],
        [first!.endpoint, 'refused'],
        [second!.endpoint, 'noLeader'],
      ])
      await eventually('the cause at each endpoint', 120_000, async () => {
        const error = await etcd.lock('lock', { timeoutMs: 100 }).catch((error: unknown) => error)
        assert.ok(error instanceof EtcdError)
        const known = error.unavailable.filter(({ endpoint, kind }) => expected.get(endpoint) === kind)
        return (error.reason === 'noLeader' && known.length === expected.size) || undefined
      })
      await cluster.kill()
    })
  }
})
