// @tier quick
// All members end suddenly, right after a write was acknowledged. Whichever way one of them is recovered, it has that write.
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { cpSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { etcdserverpb } from '@etcd-ts/api'
import {
  ClusterProcess,
  GrpcClient,
  type Scope,
  ServerProcess,
  freeAfter,
  makeTempDir,
  ourCtlCommand,
} from '@etcd-ts/testkit'
import { V2Client } from '../v2/v2-client.ts'

const { Put, Range } = etcdserverpb.KVService

interface Api {
  readonly version: 2 | 3
  put(scope: Scope, server: ServerProcess): Promise<void>
  get(scope: Scope, server: ServerProcess): Promise<string | undefined>
}

const apis: readonly Api[] = [
  {
    version: 2,
    async put(scope, { clientUrl }) {
      assert.ok(await new V2Client(scope, clientUrl).event('PUT', '/v2/keys/last', 'value=kept'))
    },
    async get(scope, { clientUrl }) {
      return (await new V2Client(scope, clientUrl).event('GET', '/v2/keys/last'))?.node.value
    },
  },
  {
    version: 3,
    async put(scope, { endpoint }) {
      await clientOf(scope, endpoint).call(Put, { key: Buffer.from('last'), value: Buffer.from('kept') })
    },
    async get(scope, { endpoint }) {
      const { kvs } = await clientOf(scope, endpoint).call(Range, { key: Buffer.from('last') })
      return kvs[0] && Buffer.from(kvs[0].value).toString()
    },
  },
]

function clientOf(scope: Scope, endpoint: string): GrpcClient {
  const client = new GrpcClient(endpoint)
  freeAfter(scope, () => client.close())
  return client
}

/** Ways to copy the data directory of one member, which then starts with `--force-new-cluster`. */
const recoveries: readonly {
  readonly title: string
  readonly version: 2 | 3
  copy(from: string, to: string): void
}[] = [
  { title: 'a backup', version: 2, copy: (from, to) => backUp(from, to) },
  { title: 'the directory itself', version: 3, copy: (from, to) => cpSync(from, to, { recursive: true }) },
  { title: 'a backup with API 3', version: 3, copy: (from, to) => backUp(from, to, '--with-v3') },
]

function backUp(from: string, to: string, ...flags: string[]): void {
  const [program = '', ...words] = ourCtlCommand()
  const args = [...words, 'backup', `--data-dir=${from}`, `--backup-dir=${to}`, ...flags]
  execFileSync(program, args, { env: { ...process.env, ETCDCTL_API: '2' }, stdio: 'pipe' })
}

for (const api of apis) {
  const { version } = api
  void test(`API ${version}: an acknowledged write outlives the sudden end of all members`, async (t) => {
    const cluster = await ClusterProcess.start(t, { flags: ['--enable-v2'] })
    const { server: leader } = await cluster.leader()
    await api.put(t, leader)
    await cluster.kill()
    for (const recovery of recoveries.filter((one) => one.version === version)) {
      const dataDir = join(makeTempDir(t, 'recovered'), 'data')
      recovery.copy(leader.dataDir, dataDir)
      const flags = ['--enable-v2', '--force-new-cluster']
      const recovered = await ServerProcess.start(t, { dataDir, flags })
      assert.equal(await api.get(t, recovered), 'kept', recovery.title)
      await recovered.stop()
    }
  })
}
