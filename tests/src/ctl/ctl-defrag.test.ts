// @tier quick
// A database gives back its free pages while its member is stopped, or starts.
import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { statSync } from 'node:fs'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { Client } from '@etcd-ts/client'
import { ServerProcess, ourCtlCommand } from '@etcd-ts/testkit'

function ctl(...args: string[]): { status: number | null; stdout: string; stderr: string } {
  const [program = '', ...before] = ourCtlCommand()
  return spawnSync(program, [...before, ...args], { encoding: 'utf8' })
}

/** A member whose database has more than a mebibyte of free pages, and the key `small`. */
async function startWithFreePages(t: TestContext): Promise<ServerProcess> {
  // Each put is committed for itself: rows that are deleted before their commit take no pages.
  const server = await ServerProcess.start(t, { flags: ['--backend-batch-limit=1'] })
  const client = await Client.connect({ endpoints: [server.endpoint] })
  const big = { key: Buffer.from('big'), value: Buffer.alloc(100_000, 'x') }
  for (let i = 0; i < 12; i++) await client.kv.put(big)
  await client.kv.put({ key: Buffer.from('small'), value: Buffer.from('kept') })
  const { header } = await client.kv.deleteRange({ key: big.key })
  await client.kv.compact({ revision: BigInt(header!.revision), physical: true })
  client.close()
  return server
}

const sizeOf = ({ dataDir }: ServerProcess): number => statSync(join(dataDir, 'member', 'snap', 'db')).size

function assertKept({ endpoint }: ServerProcess): void {
  assert.equal(ctl(`--endpoints=${endpoint}`, 'get', 'small').stdout, 'small\nkept\n')
}

void test('the data directory of a stopped member shrinks and keeps its keys', async (t) => {
  const server = await startWithFreePages(t)
  const running = ctl('defrag', `--data-dir=${server.dataDir}`)
  assert.equal(running.status, 1)
  assert.match(running.stderr, /is in use: stop the member/)
  await server.stop()

  const before = sizeOf(server)
  const { status, stdout, stderr } = ctl('defrag', `--data-dir=${server.dataDir}`)
  assert.deepEqual([status, stdout, stderr], [0, '', ''])
  assert.ok(sizeOf(server) < before / 2, `${sizeOf(server)} of ${before} bytes`)
  await server.start()
  assertKept(server)
})

void test('a member that starts defragments if that frees enough', async (t) => {
  const server = await startWithFreePages(t)
  const restart = (megabytes: number): Promise<void> => {
    server.flags = [`--experimental-bootstrap-defrag-threshold-megabytes=${megabytes}`]
    return server.restart()
  }
  await restart(100)
  const before = sizeOf(server)
  await restart(1)
  assert.ok(sizeOf(server) < before / 2, `${sizeOf(server)} of ${before} bytes`)
  assertKept(server)
})
