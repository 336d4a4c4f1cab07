// Advertised client URLs that lead to another member, or nowhere, as they do with containers.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ClusterProcess, ServerProcess, eventually, ourCtlCommand, ourServer } from '@etcd-ts/testkit'
import { startProxy } from '../common/proxies.ts'
import { runTool, runWell } from './run-tool.ts'

void test('a tool says that it has reached another member', async (t) => {
  const cluster = await ClusterProcess.create(t, { size: 3 })
  const [first, second] = [cluster.member('m1'), cluster.member('m2')]
  const shared = first.server.clientUrl
  second.server.flags = [`--advertise-client-urls=${shared}`]
  const alias = shared.replace('127.0.0.1', 'localhost')
  first.server.flags = [`--advertise-client-urls=${shared},${alias}`]
  await cluster.start()
  const ctl = [...ourCtlCommand(), `--endpoints=${shared}`]
  const v3 = [...ctl, '--dial-timeout=60s', '--command-timeout=60s']
  const v2 = ['env', 'ETCDCTL_API=2', ...ctl]
  const untilActive = (value: number): Promise<unknown> =>
    eventually(`${value} connections to m2`, 60_000, async () => {
      const metrics = await (await fetch(`${shared}/metrics`)).text()
      return (
        new RegExp(`^etcd_network_active_peers.*"${second.idHex}"} ${value}`, 'm').test(metrics) || undefined
      )
    })
  await untilActive(1)
  const mismatch = `reached member ${first.idHex} instead`
  for (const { tool = v3, words, code, text = mismatch } of [
    { words: 'endpoint health --cluster', code: 0 },
    { words: 'endpoint status --cluster', code: 0 },
    { words: 'endpoint hashkv --cluster', code: 1 },
    { words: 'defrag --cluster', code: 1 },
    { words: 'doctor', text: 'reached m1 instead of m2' },
    { tool: v2, words: 'cluster-health', code: 0 },
  ]) {
    const run = await runTool(tool, ...words.split(' '))
    assert.ok((run.stdout + run.stderr).includes(text), JSON.stringify(run))
    if (code !== undefined) assert.equal(run.code, code, words)
  }

  // Requests for m1 go to the URL that only it advertises.
  const { members } = JSON.parse((await runTool(v3, 'doctor', '-w', 'json')).stdout) as {
    members: { endpoint: string }[]
  }
  assert.equal(members[0]?.endpoint, alias)

  // The member that responds must not hide a stopped one.
  await second.server.stop()
  await untilActive(0)
  for (const { tool, words, code } of [
    { tool: v3, words: 'endpoint health --cluster', code: 1 },
    { tool: v2, words: 'cluster-health', code: 5 },
  ]) {
    const run = await runTool(tool, ...words.split(' '))
    assert.match(run.stdout + run.stderr, /the two are not connected/)
    assert.equal(run.code, code, words)
  }

  // A load balancer's URL next to the member's own is no fault.
  second.server.flags = [`--advertise-client-urls=${shared},${second.server.clientUrl}`]
  await second.server.start()
  await runWell(v3, 'endpoint', 'health', '--cluster')
  await runWell(v3, 'endpoint', 'hashkv', '--cluster')
})

void test('any member may respond at the URL that a gRPC proxy advertises', async (t) => {
  const { endpoint } = await ServerProcess.start(t)
  const flags = [`--endpoints=${endpoint}`, `--advertise-client-url=${endpoint}`]
  const { address } = await startProxy(t, ourServer(), ['grpc-proxy', 'start', ...flags])
  const ctl = [...ourCtlCommand(), `--endpoints=${address}`, '--dial-timeout=60s', '--command-timeout=60s']
  for (const words of ['endpoint health', 'endpoint status', 'endpoint hashkv', 'defrag']) {
    const { code, stderr } = await runTool(ctl, ...words.split(' '), '--cluster')
    assert.doesNotMatch(stderr, /reached member/)
    assert.equal(code, 0, words)
  }
})
