// The programs in `bin/` and the compiled code that they keep between runs.
import assert from 'node:assert/strict'
import { execFileSync, spawnSync } from 'node:child_process'
import { cpSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { makeTempDir, repositoryRoot, reservePort } from '@etcd-ts/testkit'

void test('a program survives damaged compiled code, replaces it, and can be started through links', (t) => {
  const folder = makeTempDir(t, 'program')
  const bundle = 'dist'
  for (const part of ['bin', bundle])
    cpSync(join(repositoryRoot, part), join(folder, part), { recursive: true })
  const link = join(folder, 'link')
  symlinkSync(join(folder, 'bin', 'etcdctl'), link)
  const version = (): string => execFileSync(process.execPath, [link, 'version'], { encoding: 'utf8' })

  const expected = version()
  assert.match(expected, /^etcdctl version: /)
  const path = join(folder, bundle, `etcdctl.js.compiled-${process.version}-${process.arch}`)
  const whole = readFileSync(path)
  const middle = Math.floor(whole.length / 2)
  const scratched = Buffer.from(whole).fill(0xff, middle, middle + 100)
  for (const damaged of [scratched, whole.subarray(0, 1000), Buffer.alloc(0)]) {
    writeFileSync(path, damaged)
    assert.equal(version(), expected)
    assert.ok(readFileSync(path).length > 1000, 'it is kept anew')
  }
})

void test('a call of etcdctl without TLS loads no cryptography', async (t) => {
  const port = await reservePort(t)
  const listLoaded = 'process.on("exit", () => process.stdout.write(process.moduleLoadList.join("\\n")))'
  const etcdctl = join(repositoryRoot, 'bin', 'etcdctl')
  const preload = `data:text/javascript,${encodeURIComponent(listLoaded)}`
  // Nothing listens there, so the request fails immediately, after loading everything that a connection needs.
  const args = [`--endpoints=127.0.0.1:${port}`, '--command-timeout=1ns', 'get', 'key']
  const { stdout } = spawnSync(process.execPath, ['--import', preload, etcdctl, ...args], {
    encoding: 'utf8',
  })
  const loaded = stdout.split('\n').map((line) => line.replace(/^.* /, ''))
  assert.ok(loaded.includes('net'))
  for (const name of ['crypto', 'tls', 'zlib']) assert.ok(!loaded.includes(name), name)
})
