// A cluster whose members have other processes do the TLS of their clients.
import assert from 'node:assert/strict'
import { execFile, execFileSync } from 'node:child_process'
import { readFileSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, describe, test } from 'node:test'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { Etcd, prefix } from '@etcd-ts/client'
import {
  ClusterProcess,
  ManualScope,
  findProgram,
  freeAfter,
  makeTempDir,
  reservePort,
  skipWithout,
} from '@etcd-ts/testkit'

const file = (name: string): string =>
  fileURLToPath(new URL(`../../../packages/server/testdata/${name}`, import.meta.url))
const [caFile, keyFile] = [file('localhost.crt'), file('localhost.key')]
const theirCtl = findProgram('etcdctl')
const withoutPgrep = skipWithout(findProgram('pgrep'), 'pgrep')
const VALUE = 'x'.repeat(100_000)

void describe('members with TLS processes', () => {
  const scope = new ManualScope()
  const endpoints: string[] = []
  let cluster: ClusterProcess

  before(async () => {
    cluster = await ClusterProcess.create(scope)
    for (const { server } of cluster.members) {
      const url = `https://127.0.0.1:${await reservePort(scope)}`
      endpoints.push(url)
      server.flags = [
        `--listen-client-urls=${server.clientUrl},${url}`,
        `--advertise-client-urls=${url}`,
        `--cert-file=${caFile}`,
        `--key-file=${keyFile}`,
        '--tls-processes=2',
      ]
    }
    await cluster.start()
  })
  after(() => scope.end())

  const clientOf = (scopeOfClient: Parameters<typeof freeAfter>[0], member: number): Etcd => {
    const client = new Etcd({ endpoints: [endpoints[member]!], tls: { authorities: readFileSync(caFile) } })
    freeAfter(scopeOfClient, () => client.close())
    return client
  }

  void test('watches, leases and large answers pass from member to client', async (t) => {
    const [one, other] = [clientOf(t, 0), clientOf(t, 1)]
    const { revision } = await one.put('jobs/0', VALUE)
    const lease = await other.lease(60)
    for (let i = 1; i < 50; i++) await other.put(`jobs/${i}`, VALUE, { lease })
    let seen = 0
    for await (const { events } of one.watch(prefix('jobs/'), { from: revision })) {
      seen += events.length
      if (seen === 50) break
    }
    assert.equal(await one.count(prefix('jobs/')), 50)
    await lease.revoke()
    assert.equal(await other.count(prefix('jobs/')), 1)
  })

  void test('clients connect again when a TLS process has died', { skip: withoutPgrep }, async (t) => {
    const client = clientOf(t, 0)
    await client.put('alive', 'yes')
    const { server } = cluster.members[0]!
    const children = execFileSync('pgrep', ['-P', String(server.pid), '-f', 'tls-process'], {
      encoding: 'utf8',
    })
    for (const pid of children.trim().split('\n')) process.kill(Number(pid), 'SIGKILL')
    await server.log.waitFor(/a TLS process has exited/)
    assert.equal((await client.get('alive')).value, 'yes')
  })

  void test(
    "etcd's etcdctl saves a snapshot, and sees all members",
    { skip: skipWithout(theirCtl, 'etcdctl') },
    async (t) => {
      const etcdctl = async (members: readonly string[], ...args: string[]): Promise<string> => {
        const options = { env: { ...process.env, ETCDCTL_API: '3' } }
        const flags = [`--cacert=${caFile}`, `--endpoints=${members.join()}`]
        return (await promisify(execFile)(theirCtl ?? '', [...flags, ...args], options)).stdout
      }
      assert.equal(await etcdctl(endpoints, 'put', 'large', VALUE), 'OK\n')
      assert.equal((await etcdctl(endpoints, 'endpoint', 'status')).trim().split('\n').length, 3)
      const saved = join(makeTempDir(t, 'saved'), 'snapshot.db')
      await etcdctl([endpoints[0]!], 'snapshot', 'save', saved)
      assert.ok(statSync(saved).size > VALUE.length)
    },
  )

  void test('a member that is stopped ends its processes', async () => {
    const { server } = cluster.members[2]!
    const exit = await server.stop()
    assert.equal(exit.signal, 'SIGTERM')
  })
})
