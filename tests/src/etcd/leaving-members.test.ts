import assert from 'node:assert/strict'
import { test } from 'node:test'
import { etcdserverpb } from '@etcd-ts/api'
import { Client } from '@etcd-ts/client'
import { ClusterProcess, freeAfter, ourCtlCommand, tier } from '@etcd-ts/testkit'
import { startGrpcProxy } from '../common/proxies.ts'
import { Etcd as BrowserEtcd } from '../console/browser-world.ts'
import { RunningCtl } from '../ctl/running-ctl.ts'

const { KVService } = etcdserverpb

for (const [fault, role] of [
  ['partitioned', 'leader'],
  ['partitioned', 'follower'],
  ['paused', 'leader'],
  ['paused', 'follower'],
])
  void test(
    `etcdctl, the gRPC proxy and browsers leave a ${fault} ${role}`,
    tier('long', fault === 'paused' || role === 'follower'),
    async (t) => {
      const flags = ['--heartbeat-interval=100', '--election-timeout=1000']
      const cluster = await ClusterProcess.start(t, { flags, links: true })
      const faulty = role === 'leader' ? await cluster.leader() : (await cluster.followers())[0]!
      const members = [faulty, ...cluster.members.filter((member) => member !== faulty)]
      const connect = (endpoint: string): Client => {
        const client = Client.create({ endpoints: [endpoint] })
        freeAfter(t, () => client.close())
        return client
      }
      const key = Buffer.from('key')
      // A write that was forwarded to the faulty leader fails.
      const put = (value: string) =>
        cluster.call(KVService.Put, { key, value: Buffer.from(value) }, { except: faulty })
      const endpoints = `--endpoints=${members.map(({ endpoint }) => endpoint).join()}`
      const ctl = (...args: string[]) =>
        new RunningCtl(t, ourCtlCommand(), [endpoints, '--keepalive-time=0', ...args])

      await put('before')
      await cluster.settled()
      const watch = ctl('watch', '--rev=1', 'key')
      // The proxy spreads different ranges over the members. These watchers require no leader.
      const proxied = connect(await startGrpcProxy(t, members))
      const watchers = []
      for (let i = 0; i < 6; i++) {
        watchers.push(proxied.watch({ key, rangeEnd: Buffer.from(`key${i}`) }))
        await watchers[i]!.created
      }
      const browser = new BrowserEtcd({ endpoints: members.map(({ server }) => server.clientUrl) })
      freeAfter(t, () => browser.close())
      const inBrowser = browser.watch('key')
      await Promise.all([inBrowser.ready, watch.printed('before')])

      if (fault === 'paused') faulty.pause()
      else cluster.isolate(faulty)
      const [lock, elect] = [ctl('lock', '--ttl=60', 'lock', 'true'), ctl('elect', 'election', 'elected')]
      await put('after')
      for (const watcher of [...watchers, inBrowser])
        for await (const { events } of watcher) if (events.length > 0) break
      await Promise.all([watch.printed('after'), elect.printed('elected')])
      assert.equal(await lock.exit, 0, lock.stderr)
      assert.equal(await elect.end('SIGINT'), 0, elect.stderr)
      await cluster.kill()
    },
  )
