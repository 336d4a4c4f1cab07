/** `etcd-test-cluster`, as a test in another language uses it. */
import assert from 'node:assert/strict'
import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { type TestContext, test } from 'node:test'
import { Etcd } from '@etcd-ts/client'
import { freeAfter, makeTempDir, repositoryRoot } from '@etcd-ts/testkit'

const program = join(repositoryRoot, 'bin', 'etcd-test-cluster')

/** Runs a program that starts a cluster or is one, and writes a key to that cluster. */
async function startAndPut(t: TestContext, args: readonly string[]) {
  const folder = makeTempDir(t)
  const child = spawn(process.execPath, args, {
    stdio: ['pipe', 'pipe', 'inherit'],
    env: { ...process.env, TMPDIR: folder },
  })
  freeAfter(t, () => void child.kill('SIGKILL'))
  const [line] = (await once(createInterface(child.stdout), 'line')) as [string]
  const { endpoints } = JSON.parse(line) as { endpoints: string[] }
  const etcd = new Etcd(endpoints)
  freeAfter(t, () => etcd.close())
  await etcd.put('greeting', 'hello')
  return { child, endpoints, folder }
}

void test('a test cluster ends with the program that started it, even a killed one', async (t) => {
  const parent = `
    const stdio = ['pipe', 'inherit', 'inherit']
    require('node:child_process').spawn(process.execPath, [${JSON.stringify(program)}], { stdio })`
  const { child, endpoints, folder } = await startAndPut(t, ['--eval', parent])
  assert.equal(endpoints.length, 3)
  child.kill('SIGKILL')
  // The cluster holds the other end of this pipe.
  await once(child.stdout, 'close')
  assert.deepEqual(readdirSync(folder), [])
})

void test('a test cluster ends by a signal', async (t) => {
  const { child, endpoints, folder } = await startAndPut(t, [program, '--members', '1'])
  assert.equal(endpoints.length, 1)
  child.kill('SIGTERM')
  assert.deepEqual(await once(child, 'exit'), [0, null])
  assert.deepEqual(readdirSync(folder), [])
})

void test('etcd-test-cluster explains itself and refuses wrong arguments', () => {
  const run = (...args: string[]) => spawnSync(process.execPath, [program, ...args], { encoding: 'utf8' })
  assert.match(run('--help').stdout, /^Usage: etcd-test-cluster \[--members N\]\n/)
  const none = run('--members', '0')
  assert.deepEqual(
    [none.status, none.stderr],
    [1, 'etcd-test-cluster: --members must be a positive integer, not "0"\n'],
  )
  assert.match(run('--memberz', '3').stderr, /^etcd-test-cluster: Unknown option '--memberz'/)
})
