// The programs under `ulimit -v`.
import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { truncateSync } from 'node:fs'
import { join } from 'node:path'
import { describe, test } from 'node:test'
import { promisify } from 'node:util'
import { Etcd, prefix } from '@etcd-ts/client'
import {
  ServerProcess,
  freeAfter,
  makeTempDir,
  ourCtlCommand,
  ourServer,
  ourUtlCommand,
  repositoryRoot,
  tier,
} from '@etcd-ts/testkit'

const GIB = 2 ** 30
const SHORTAGE = /not enough address space for the backend quota/

/** Glibc would otherwise reserve 64 MiB for each thread, up to a number that depends on the machine. */
function limited(gib: number, command: readonly string[]): string[] {
  return ['sh', '-c', `ulimit -v ${gib * 1024 * 1024} && MALLOC_ARENA_MAX=2 exec "$@"`, 'sh', ...command]
}

async function run([command, ...args]: readonly string[]): Promise<string> {
  return (await promisify(execFile)(command!, args)).stdout
}

const limitedServer = (gib: number) => ({ ...ourServer(), command: limited(gib, ourServer().command) })

void describe('with little address space', { skip: process.platform !== 'linux' }, () => {
  void test(
    'a member defragments and saves a snapshot, which etcdutl restores and defragments',
    tier('long'),
    async (t) => {
      const server = await ServerProcess.start(t, { program: limitedServer(21) })
      const etcdctl = (...args: string[]): Promise<string> =>
        run([...ourCtlCommand(), '--endpoints', server.endpoint, '--command-timeout=60s', ...args])
      const folder = makeTempDir(t)
      const snapshot = join(folder, 'snapshot.db')
      await etcdctl('put', 'key', 'value')
      await etcdctl('defrag')
      await etcdctl('snapshot', 'save', snapshot)
      await server.stop()
      assert.doesNotMatch(server.log.lines.join('\n'), SHORTAGE)
      const etcdutl = (...args: string[]): Promise<string> => run(limited(4, [...ourUtlCommand(), ...args]))
      await etcdutl('defrag', '--data-dir', server.dataDir)
      await etcdutl('snapshot', 'status', join(server.dataDir, 'member', 'snap', 'db'))
      const dataDir = join(folder, 'restored')
      await etcdutl('snapshot', 'restore', snapshot, '--data-dir', dataDir)

      const restored = await ServerProcess.start(t, { program: limitedServer(4), dataDir })
      const etcd = new Etcd([restored.endpoint])
      freeAfter(t, () => etcd.close())
      assert.equal((await etcd.get('key')).value, 'value')
      assert.match(restored.log.lines.join('\n'), SHORTAGE)
      await restored.stop()

      truncateSync(join(dataDir, 'member', 'snap', 'db'), 5 * GIB)
      restored.spawn()
      assert.equal((await restored.exit()).code, 1)
      assert.match(
        restored.log.tail(1),
        /not enough address space to map .*db: at least \d+ MiB more.*ulimit -v/,
      )
    },
  )

  void test('a member at the end of its map raises NOSPACE, also under a burst, and can still delete', async (t) => {
    const server = await ServerProcess.start(t, { program: limitedServer(3) })
    const etcd = new Etcd([server.endpoint])
    freeAfter(t, () => etcd.close())
    // Together, the writers' first values are larger than the map.
    const value = 'v'.repeat(1_000_000)
    const write = async (writer: number): Promise<never> => {
      for (let i = 0; ; i++) await etcd.put(`key/${writer}/${i}`, value, { timeoutMs: Infinity })
    }
    await Promise.all(Array.from({ length: 160 }, (_, i) => assert.rejects(write(i), { reason: 'noSpace' })))
    assert.match(server.log.lines.join('\n'), SHORTAGE)

    const { revision } = await etcd.deleteAll(prefix('key/'))
    await etcd.compact(revision, { physical: true })
    await server.stop()
  })

  // It takes two threads. V8 aborts the process if either cannot reserve its address space.
  for (const freeMib of [128, 300, 700])
    void test(`a defragmentation with only ${freeMib} MiB for its threads fails, and the member continues`, async () => {
      const program = `
      const { readFileSync } = require('node:fs')
      const { Client } = require(${JSON.stringify(join(repositoryRoot, 'dist', 'client', 'index.js'))})
      const { startMember } = require(${JSON.stringify(join(repositoryRoot, 'bin', 'embedded.js'))})
      startMember().then(async (member) => {
        const client = await Client.connect({ endpoints: member.endpoints })
        const usedKib = /VmSize:\\s+(\\d+)/.exec(readFileSync('/proc/self/status', 'utf8'))[1]
        // Reserves the rest, and uses no memory.
        globalThis.reserved = new ArrayBuffer(0, { maxByteLength: ${4 * GIB} - usedKib * 1024 - ${freeMib} * 2 ** 20 })
        await client.maintenance.defragment(member.endpoints[0]).catch(({ message }) => console.log(message))
        console.log((await member.client().put('key', 'value')).revision)
        client.close()
        await member.close()
      })`
      const output = await run(limited(4, [process.execPath, '--eval', program]))
      assert.match(output, /not enough address space to start a thread.*ulimit -v.*\n2\n$/)
    })

  void test('a member without room for its first thread says so, and exits', async (t) => {
    const server = await ServerProcess.start(t)
    await server.stop()
    server.program = limitedServer(1.5)
    server.spawn()
    assert.equal((await server.exit()).code, 1)
    assert.match(server.log.tail(1), /not enough address space to start a thread.*ulimit -v/)
  })

  void test('a program runs a cluster of three', async () => {
    const program = `
      const { startCluster } = require(${JSON.stringify(join(repositoryRoot, 'bin', 'embedded.js'))})
      startCluster({ members: 3 }).then(async (cluster) => {
        console.log((await cluster.client().put('key', 'value')).revision)
        await cluster.close()
      })`
    assert.equal(await run(limited(8, [process.execPath, '--eval', program])), '2\n')
  })
})
